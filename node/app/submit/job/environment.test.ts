import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { SwarmError } from '../../../../protocol/errors.ts'
import { readEnvironment } from './environment.ts'

function read(t: ExecutionContext, text: string, own: NodeJS.ProcessEnv = {}): Record<string, string> {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-env-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'a.env')
  writeFileSync(file, text)
  return readEnvironment([], [file], own)
}

/** The content of a file, and the variables that the program gets. */
const FILES: Array<[text: string, env: Record<string, string>]> = [
  ['A= \nHF_TOKEN=secret\n', { A: '', HF_TOKEN: 'secret' }],
  ['export A=\t\r\nexport B=\r\nC = 1\r\n', { A: '', B: '', C: '1' }],
  ['\uFEFFA=1', { A: '1' }],
  ['# A="\n\n  B=x # "note"\nC="a#b" # note\n', { B: 'x', C: 'a#b' }],
  ['KEY="-----BEGIN\nMIIE\nA= \n-----END"\nB=1', { KEY: '-----BEGIN\nMIIE\nA= \n-----END', B: '1' }],
  ['CFG=\'{"lr": 1}\'\nDIR=\'C:\\runs\\\'\nTWO="a\\nb"', { CFG: '{"lr": 1}', DIR: 'C:\\runs\\', TWO: 'a\nb' }],
  [
    'TOKEN=hf_abc#123\nCOLOR=#ff0000\nURL=http://a/#b # note\nNONE= # note',
    { TOKEN: 'hf_abc#123', COLOR: '#ff0000', URL: 'http://a/#b', NONE: '' }
  ],
  ['CFG="{\\"lr\\": 1, \\"name\\": \\"a\\\\nb\\"}" # note\nB=1', { CFG: '{"lr": 1, "name": "a\\nb"}', B: '1' }],
  ['A==b=c\nB=it\'s\nC=$HOME ${X}\nD=x "y"', { A: '=b=c', B: "it's", C: '$HOME ${X}', D: 'x "y"' }],
  ["A='two\r\nlines'\r\nB=`a\"b'c`\r\nC=\"'x'\"", { A: 'two\nlines', B: 'a"b\'c', C: "'x'" }],
  ['A=1\rB=2\r', { A: '1', B: '2' }],
  ['A="no end\nB=2', { A: '"no end', B: '2' }]
]

for (const [text, env] of FILES) {
  test(`variables of a file keep their values: ${JSON.stringify(text)}`, (t) => {
    t.deepEqual(read(t, text), env)
  })
}

test('a name without a value in a file takes its value from this environment', (t) => {
  t.deepEqual(read(t, 'A=1\nHF_TOKEN\nexport B\n', { HF_TOKEN: 'mine', B: '2' }), { A: '1', HF_TOKEN: 'mine', B: '2' })
})

test('a mistake in a file is refused with its line, and its text is never shown', (t) => {
  const mistakes: Array<[string, RegExp]> = [
    ['A=1\ncanary\n', /a\.env, line 2: expected K=V or the name of an environment variable that is set$/],
    ['A="two\nlines"\nB: canary\n', /a\.env, line 3: expected K=V or /],
    ['KEY=-----BEGIN\nMII/canary==\n', /a\.env, line 2: invalid variable name before =/],
    ['A=1\nB="canary" canary\n', /a\.env, line 2: unexpected text after the closing quote$/],
    ['A=1\nDIR="C:\\canary\\"\n', /a\.env, line 2: a backslash escapes the closing quote$/],
    ['A="canary\nB="canary"\n', /a\.env, line 1: unexpected text after the closing quote$/]
  ]
  for (const [text, message] of mistakes) {
    const error = t.throws(() => read(t, text), { instanceOf: SwarmError, message })
    t.false(error?.message.includes('canary'))
  }
})

test('a variable called `constructor` is set or unset like any other', (t) => {
  t.deepEqual(readEnvironment(['constructor', 'toString=b'], [], { constructor: 'a' }), {
    constructor: 'a',
    toString: 'b'
  })
  t.throws(() => readEnvironment(['constructor'], [], process.env), { message: /variable is not set/ })
  t.throws(() => read(t, 'constructor'), { message: /line 1: expected K=V/ })
})
