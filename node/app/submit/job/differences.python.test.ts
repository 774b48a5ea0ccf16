import { execFileSync } from 'node:child_process'
import test from 'ava'

test('input from a pipe or a file gets a warning, and stays unread', (t) => {
  const program = `import { inputWarning } from ${JSON.stringify(import.meta.resolve('./differences.ts'))}
    console.log(inputWarning() !== undefined)`
  const script = 'ask() { "$0" --input-type=module -e "$P"; }; echo left | { ask; cat; }; ask < "$1"; ask < /dev/null'
  const said = execFileSync('sh', ['-c', script, process.execPath, import.meta.filename], {
    env: { PATH: process.env['PATH'], P: program },
    encoding: 'utf8'
  })
  t.is(said, 'true\nleft\ntrue\nfalse\n')
})

test('where cron may be the caller, only a pipe that is empty for good gets no warning', (t) => {
  const program = `import { inputWarning } from ${JSON.stringify(import.meta.resolve('./differences.ts'))}
    console.log(inputWarning(true) !== undefined)`
  // The first cat ends when the writer is gone.
  const script = `ask() { "$0" --input-type=module -e "$P"; }
    printf 'first\\nleft\\n' | { read -r line; ask; cat; }; true | { cat; ask; }`
  const said = execFileSync('sh', ['-c', script, process.execPath], {
    env: { PATH: process.env['PATH'], P: program },
    encoding: 'utf8'
  })
  t.is(said, 'true\nleft\nfalse\n')
})
