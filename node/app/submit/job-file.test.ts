import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { readExtras } from './job/extras.ts'
import { UsageError } from '../command/errors.ts'
import { withFlags, readJobFile } from './job-file.ts'
import { jobJsonSchema } from './job-schema.ts'
import { recipeOf } from './job/recipe.ts'
import { readSubmission } from './job/submission.ts'

const ROOT = join(import.meta.dirname, '../../..')

function fileOf(t: ExecutionContext, text: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-job-file-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  for (const name of ['train.py', 'needs.txt', 'secrets.env']) writeFileSync(join(folder, name), 'TOKEN=of the file\n')
  mkdirSync(join(folder, 'corpus'))
  const file = join(folder, 'job.yaml')
  writeFileSync(file, text)
  return file
}

const WHOLE = `# a comment
name: digits
command: python train.py --lr 1e-3 --note 'two words'
nodes: 2
minNodes: 1
perNode: true
gpus: A100:40GB
cpus: 2.5
memory: 4GB
region: eu
maxPrice: 0.25
python: 3.10
requirements: needs.txt
env:
  LEVEL: debug
  COUNT: 007
  DEBUG: true
  FROM_HERE:
envFile: secrets.env
data:
  corpus: ./corpus
egress: internet
maxTime: 2h
timeouts:
  start: 5m
  bids: 10s
retention: 7d
minDriver: 580
minCuda: 12.10
`

test('numbers in variables, arguments and names stay as they are written, also behind an alias', (t) => {
  const file = fileOf(
    t,
    `command: [python, train.py, &seed 6687881544318117707, 1.0, 0x1F, -0, 1e400]
cpus: &cores 2
env: {SEED: *seed, CORES: *cores, HASH: 0xffffffffffffffff, RATE: 0.12345678901234567890}
data: {007: ./corpus, 12345678901234567890: ./corpus}
`
  )
  const { command, env, flags } = readJobFile(file, {})
  t.deepEqual(command, ['python', 'train.py', '6687881544318117707', '1.0', '0x1F', '-0', '1e400'])
  t.deepEqual(env, {
    SEED: '6687881544318117707',
    CORES: '2',
    HASH: '0xffffffffffffffff',
    RATE: '0.12345678901234567890'
  })
  t.is(flags.cpus, 2)
  t.deepEqual(flags.data?.map((pair) => pair.split('=')[0]).toSorted(), ['007', '12345678901234567890'])
})

test('every field of a job file reaches the submission', (t) => {
  const file = fileOf(t, WHOLE)
  const content = readJobFile(file, { FROM_HERE: 'mine' })
  const { flags, label } = withFlags(content, {})
  const made = readSubmission(flags, content.command, {}, false, { ...content, label, variables: content.env })
  const folder = join(file, '..')
  t.like(made, {
    name: 'digits',
    command: ['python', 'train.py', '--lr', '1e-3', '--note', 'two words'],
    // Both files hold variables in plain text.
    source: { dir: folder, without: [file, join(folder, 'secrets.env')] },
    env: { LEVEL: 'debug', COUNT: '007', DEBUG: 'true', FROM_HERE: 'mine', TOKEN: 'of the file' },
    requirements: join(folder, 'needs.txt'),
    data: [{ name: 'corpus', path: join(folder, 'corpus') }],
    times: { startMs: 300_000, bidsMs: 10_000, retentionMs: 604_800_000 }
  })
  t.like(made.needs.gpus, { models: ['a100'], minDriver: '580', minCuda: '12.10' })
  t.like(made.needs, {
    nodes: 2,
    minNodes: 1,
    perNode: true,
    cpus: 2.5,
    memoryMib: 3815,
    region: 'eu',
    maxPriceMicroPerGpuHour: 250_000,
    python: '3.10',
    egress: 'internet',
    termMs: 7_200_000
  })
})

test('numbers of a file may stand in quotes, and what is kept to run the job again is text', (t) => {
  const file = fileOf(t, 'command: python train.py\nnodes: "2"\ncpus: 1.5\nmaxPrice: "0.5"\nname: модель')
  const { flags, command } = readJobFile(file, {})
  const made = readSubmission(flags, command, {}, false)
  t.like(made.needs, { nodes: 2, cpus: 1.5, maxPriceMicroPerGpuHour: 500_000 })
  t.is(made.name, 'модель')
  t.like(recipeOf(flags, [], made).flags, { nodes: '2', cpus: '1.5', maxPrice: '0.5' })
})

test('each flag takes precedence over the same field of the file', (t) => {
  const content = readJobFile(fileOf(t, WHOLE), { FROM_HERE: 'mine' })
  const { flags, label } = withFlags(content, {
    nodes: '3',
    perNode: false,
    timeout: ['start=1m'],
    env: ['LEVEL=info'],
    data: [`corpus=${ROOT}`]
  })
  const made = readSubmission(flags, content.command, {}, false, { label, variables: content.env })
  t.like(made.needs, { nodes: 3, perNode: false, minNodes: 1 })
  t.like(made.times, { startMs: 60_000, bidsMs: 10_000 })
  t.like(made.env, { LEVEL: 'info', DEBUG: 'true' })
  t.deepEqual(made.data, [{ name: 'corpus', path: ROOT }])
  t.is(label('nodes'), '--nodes')
  t.regex(label('memory'), /job\.yaml:9: memory$/)
})

test('a variable without a value in the file takes the value from the command line, even if this shell has none', (t) => {
  const file = fileOf(t, 'env:\n  HF_TOKEN:\n  TOKEN:\n')
  const { env } = readJobFile(file, {}, { env: ['HF_TOKEN=x'], envFile: [join(file, '../secrets.env')] })
  t.deepEqual(env, { HF_TOKEN: 'x', TOKEN: 'of the file' })
})

/** Wrong files, and what the message says: the line, the field and what is accepted. */
test('none stands for no packages, unless there is such a file', (t) => {
  const file = fileOf(t, 'command: python a.py\nrequirements: none')
  const made = () => readExtras(withFlags(readJobFile(file, {}), {}).flags)
  t.like(made(), { requirements: undefined, packages: { text: '' } })
  writeFileSync(join(file, '..', 'none'), 'torch')
  t.like(made(), { requirements: join(file, '..', 'none'), packages: undefined })
})

const MISTAKES: Array<[text: string, message: RegExp]> = [
  ['nodes: 2\nmemroy: 4GB', /job\.yaml:2: memroy: there is no such field; did you mean memory\?$/],
  ['nodes: 2\ncolour: red', /job\.yaml:2: colour: there is no such field; accepted are name, command,/],
  ['name: a\nnodes: 2\ncpus: 1\n8080: 1', /job\.yaml:4: 8080: there is no such field; accepted are name, command,/],
  ['{nodes: 1,5}', /job\.yaml:1: 5: a comma ends a value; write numbers with a point, like 1\.5$/],
  [
    'timeouts:\n  begin: 3s',
    /job\.yaml:2: timeouts\.begin: there is no such field; accepted are bids, prepare, start, orphan$/
  ],
  ['timeouts:\n  strat: 3s', /:2: timeouts\.strat: there is no such field; did you mean start\?$/],
  ['\nnodes: many', /job\.yaml:2: nodes: "many" is not accepted; use a whole number from 1 to 256$/],
  ['nodes: 0', /:1: nodes: 0 is not accepted; use a whole number from 1 to 256$/],
  ['nodes: 2\nminNodes: 3', /job\.yaml:2: minNodes: '3' is not accepted; use a whole number from 1 to 2$/],
  ['memory: 4', /:1: memory: 4 is not accepted; use a number with a unit, like 512MB, 4GB or 4GiB$/],
  ['gpus: A100\nminCuda: cu130', /job\.yaml:2: minCuda: 'cu130' is not accepted; use a version/],
  ['gpus: 12XB..', /job\.yaml:1: gpus '12XB\.\.': /],
  [
    'timeouts:\n  start: 2h',
    /job\.yaml:1: timeouts start: '2h' is not accepted; use a number with a unit, .*from 1s to 29m$/
  ],
  ['egress: lan', /:1: egress: "lan" is not accepted; use none or internet$/],
  ['cpus: 1\nrequirements: gone.txt', /job\.yaml:2: requirements: \/.*\/gone\.txt does not exist$/],
  ['data:\n  a b: corpus', /:2: data\.a b: .* use a map of names/],
  ['env:\n  KEY: [canary]', /:2: env\.KEY: this value is not accepted; use text or a number/],
  ['env:\n  NOT_SET_HERE:', /job\.yaml:2: env\.NOT_SET_HERE: this environment variable is not set$/],
  ['envFile: gone.env', /job\.yaml:1: envFile \/.*gone\.env: cannot be read \(ENOENT\)$/],
  ['command: python "train.py', /job\.yaml:1: command: unclosed quote/],
  ['command: ""', /:1: command: "" is not accepted; use the program and its arguments: python train\.py/],
  ['command: []', /:1: command: \[\] is not accepted; use the program and its arguments: python train\.py/],
  ['command: " "', /:1: command: the command is empty; specify a program/],
  ['nodes: 2\nnodes: 3', /job\.yaml:2: invalid YAML: Map keys must be unique/],
  ['nodes: 2\ncommand: *.py', /job\.yaml:2: .*put a value that begins with \* in quotes$/],
  ['env:\n  KEY: *canary', /job\.yaml:2: .*put a value that begins with \* in quotes$/],
  ['command: *', /job\.yaml:1: .*put a value that begins with \* in quotes$/],
  ['nodes: [2', /job\.yaml:\d: invalid YAML/],
  ['- nodes', /job\.yaml: a map of fields is expected/],
  ['', /job\.yaml: a map of fields is expected/]
]

for (const [text, message] of MISTAKES) {
  test(`a message names the file, line and field of a mistake: ${JSON.stringify(text)}`, (t) => {
    const error = t.throws(() => readJobFile(fileOf(t, text), {}), { instanceOf: UsageError })
    t.regex(error?.message ?? '', message)
    t.false(error?.message.includes('canary'))
  })
}

const SHELL: Array<[line: string, sign: string]> = [
  ['python q.py --lr $LR', '$LR'],
  ['python q.py --lr ${LR}', '${'],
  ['python q.py $(date)', '$('],
  ['python q.py && echo x', '&&'],
  ['python q.py || true', '||'],
  ['python q.py | tee log', '|'],
  ['python q.py; echo x', ';'],
  ['python q.py > out', '>'],
  ['python q.py < in', '<'],
  ['python q.py `date`', '`'],
  ['python a.py\npython b.py', 'a line break']
]

for (const [line, sign] of SHELL) {
  test(`a command that needs a shell is refused: ${JSON.stringify(line)}`, (t) => {
    const file = fileOf(t, `nodes: 2\ncommand: ${JSON.stringify(line)}`)
    const { message = '' } = t.throws(() => readJobFile(file, {}), { instanceOf: UsageError }) ?? {}
    t.true(message.includes(`job.yaml:2: command: ${sign} needs a shell`), message)
    t.true(message.includes('use bash -c "…"'), message)
  })
}

test('shell syntax is kept as it is within quotes and in a list of words', (t) => {
  const wordsOf = (command: string): string[] => readJobFile(fileOf(t, `command: ${command}`), {}).command
  t.deepEqual(wordsOf(`bash -c 'python q.py --lr $LR && echo "x" > y' "a; b"`), [
    'bash',
    '-c',
    'python q.py --lr $LR && echo "x" > y',
    'a; b'
  ])
  t.deepEqual(wordsOf('[bash, -c, "a | b"]'), ['bash', '-c', 'a | b'])
  t.deepEqual(wordsOf('|\n  python train.py\n'), ['python', 'train.py'], 'a block of one line')
})

test('job.schema.json, which editors use, is up to date', (t) => {
  const written = JSON.parse(readFileSync(join(ROOT, 'node/app/cli/run/job.schema.json'), 'utf8')) as unknown
  t.deepEqual(written, JSON.parse(JSON.stringify(jobJsonSchema())), 'run `npm run gen`')
})

for (const file of globSync('testnet/examples/*/job.yaml', { cwd: ROOT })) {
  test(`the example's ${file} is a job file`, (t) => {
    const { flags, command, label, env } = readJobFile(join(ROOT, file), {})
    t.notThrows(() => readSubmission(flags, command, {}, false, { label, variables: env }))
  })
}

test('a program for --notify that cannot be run is refused before the job begins', (t) => {
  const folder = join(fileOf(t, ''), '..')
  const submit = (how: string) =>
    readSubmission({ notify: [how], workingDir: folder }, ['python', 'train.py'], {}, false)
  t.throws(() => submit(join(folder, 'tell.sh')), { message: /--notify: .*tell\.sh cannot be run \(ENOENT\)/ })
  t.throws(() => submit(join(folder, 'train.py')), { message: /cannot be run \(EACCES\)/ })
  t.deepEqual(submit('/bin/sh -c true').notify, ['/bin/sh -c true'])
  t.deepEqual(submit('notify-me now').notify, ['notify-me now'])
})
