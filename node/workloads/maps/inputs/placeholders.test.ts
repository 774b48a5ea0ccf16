import { execFileSync } from 'node:child_process'
import test from 'ava'
import { commandWarnings, fillCommand } from './placeholders.ts'

const NAMES = ['plain.txt', `it's "a" $HOME $(echo x) \`echo y\` * \\ {} $& ;#\n é\\`]
/** Each prints the name in brackets. */
const LINES = [
  'printf "[%s]" {}',
  'printf "[%s]" "{}"',
  `printf "[%s]" '{}'`,
  `printf %s "[{}]"`,
  `printf %s '[{}]'`,
  `: "it's" \\" '\\'; printf %s [{}]`,
  `printf %s "$(printf '[%s]' {})"`,
  `printf %s "$( (:); printf '[%s]' '{}')"`,
  'printf %s "`printf [%s] {}`"',
  `x={}; set -- a; f() { printf "[%s]" "$x"; }; f`,
  `# it's\nprintf "[%s]" {}`,
  `cat <<END\n[{}]\nEND\n`,
  `: <<'END'\nit's\nEND\nprintf "[%s]" {}`
]

function run([program = '', ...args]: string[]): string {
  return execFileSync(program, args, { encoding: 'utf8' }).trimEnd()
}

test('a shell line gets the exact name, in any quotes', (t) => {
  for (const name of NAMES) {
    for (const shell of [
      ['sh', '-ec'],
      ['env', 'A=1', 'bash', '-o', 'pipefail', '-c', '--']
    ])
      for (const line of LINES) t.is(run(fillCommand([...shell, line], name, true)), `[${name}]`, line)
    t.is(run(fillCommand(['bash', '-c', `printf %s $'\\'{}\\x41'`], name, true)), `'${name}A`)
    t.is(run(fillCommand(['sh', '-c', 'printf %s "$1"', '_', '{}'], name, true)), name)
  }
})

test('numbers work in arithmetic, and a word can be a whole shell line', (t) => {
  t.is(run(fillCommand(['bash', '-c', 'echo $(({} * 2)) {1..{}} \\{}'], '3', false)), '6 1 2 3 {}')
  t.is(run(fillCommand(['sh', '-c', '{}'], 'echo a b', false)), 'a b')
})

test('the placeholders of GNU parallel give parts of the name, and others get a warning', (t) => {
  const filled = fillCommand(['x', '{.}', '{/}', '{//}', '{/.}'], 'in.d/a b.tar.gz', true)
  t.deepEqual(filled, ['x', 'in.d/a b.tar', 'a b.tar.gz', 'in.d', 'a b.tar'])
  t.regex(commandWarnings(['x', '{#}']).join(), /\{#\} is not replaced/)
  t.deepEqual(commandWarnings(['sh', '-c', 'echo ${#} {}; grep -E "a{2}"']), [])
})

test('the positional placeholders of GNU parallel get a warning', (t) => {
  t.regex(commandWarnings(['x', 'out_{1}.txt']).join(), /\{1\} is not replaced/)
  t.regex(commandWarnings(['sh', '-c', 'x --seed {2}']).join(), /\{2\} is not replaced/)
  t.deepEqual(commandWarnings(['sh', '-c', 'echo "${1}" {1..3}', '_', '{}']), [])
  t.deepEqual(commandWarnings(['grep', '-P', '\\d{1}[a-z]{1}', '{}']), [])
  t.deepEqual(commandWarnings(['python', '-c', 'print("{0} {1}".format(1, 2))']), [])
})

test('braces of str.format stay, and other braces in Python code get a warning', (t) => {
  const code = 'print("{} of {}".format(1, sys.argv[1]))'
  t.deepEqual(fillCommand(['python', '-c', code, '{}'], 'a', false), ['python', '-c', code, 'a'])
  t.deepEqual(commandWarnings(['python', '-c', code, '{}']), [])
  t.deepEqual(commandWarnings(['python', 'main.py', '-c', '{}']), [])
  t.regex(commandWarnings(['python3', '-u', '-c', 'seen = {}', '{}']).join(), /empty dict/)
  t.regex(commandWarnings(['bash', '-c', `cat {} | python -c 'seen = {}'`]).join(), /empty dict/)
})

test('a name that a second shell would read as code gets a warning', (t) => {
  t.regex(commandWarnings(['bash', '-c', `timeout 9 sh -c 'cat {}'`]).join(), /second shell/)
  t.deepEqual(commandWarnings(['bash', '-c', `timeout 9 sh -c 'cat "$1"' _ {}`]), [])
})

test('a name does not merge with a variable before it or a redirection after it', (t) => {
  const line = `p=run_; echo $p{} "$p{}" '$p{}' $(({}>1)); echo {}>&1`
  for (const shell of ['sh', 'bash']) t.is(run(fillCommand([shell, '-c', line], '2', false)), 'run_2 run_2 $p2 1\n2')
})
