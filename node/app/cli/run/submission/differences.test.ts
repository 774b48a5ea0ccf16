import { execFileSync } from 'node:child_process'
import test from 'ava'
import { timesWarning } from './differences.ts'

test('a tool that goes by modification times gets a warning, unless it builds everything', (t) => {
  t.regex(timesWarning(['make', '-j4', 'all']) ?? '', /use make -B/)
  t.regex(timesWarning(['bash', '-c', 'cd src && /usr/bin/make']) ?? '', /use make -B/)
  t.regex(timesWarning(['./configure; make']) ?? '', /use make -B/)
  t.regex(timesWarning(['snakemake', '--cores', '1']) ?? '', /use snakemake --forceall/)
  for (const command of [['make', '-sB'], ['snakemake', '-F'], ['python', 'make'], ['sh', '-c', 'echo make'], []])
    t.is(timesWarning(command), undefined, command.join(' '))
})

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
