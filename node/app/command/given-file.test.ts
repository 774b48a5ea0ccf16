import { execFileSync } from 'node:child_process'
import test from 'ava'

test('a piped file has its content each time that it is read', (t) => {
  const program = `import { readGivenText } from '${import.meta.resolve('./given-file.ts')}'
console.log(readGivenText('/dev/stdin') + readGivenText('/dev/stdin'))`
  const script = 'printf A=1 | "$0" --input-type=module -e "$1"'
  t.is(execFileSync('sh', ['-c', script, process.execPath, program], { encoding: 'utf8' }), 'A=1A=1\n')
})
