/** No flag is dropped: what a second flag does, and what `--unset` removes, for every field and every kind of file. */
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { Command } from 'commander'
import { type Field, JOB_FIELDS, SERVICE_FIELDS } from '../../jobs/fields/table.ts'
import { linesIn, projectFolder } from '../../lease/environment/project/_project.ts'
import { withCommonFlags } from '../command/command.ts'
import { addServeFlags, type ServeFlags } from '../engines/flags.ts'
import { readService } from '../engines/service/submission.ts'
import { flagsAroundFile } from '../submit/after-file.ts'
import { describeJob } from '../submit/describe.ts'
import { readJobFile, taskParts, withFlags } from '../submit/job-file.ts'
import { addRunFlags } from '../submit/job/flags.ts'
import { flagLabel, readNeeds } from '../submit/job/needs.ts'
import { readSubmission, type RunFlags } from '../submit/job/submission.ts'
import { earlierWithoutUnset } from '../submit/job/unset.ts'
import { readStepsFile } from '../submit/pipeline/steps-file.ts'
import { requestedJob } from '../submit/requests.ts'
import { readStudyFile } from '../submit/study/study-file.ts'
import { convert } from '../submit/task-files/convert.ts'
import { makePlace, start } from './_harness.ts'
import { addMapFlags, type MapFlags, parseMapArguments } from './map/flags.ts'
import { createProgram } from './program.ts'

const REFUSED = Symbol('refused')
const LISTS =
  'shared requirements with extra group setup setupInputs data volume include shellEnv env envFile after timeout notify'.split(
    ' '
  )

/** What `--FLAG a --FLAG b` gives. */
function expected(name: string): unknown {
  if (name === 'only' || name === 'isolation') return REFUSED
  if (name === 'apt') return 'a,b'
  return LISTS.includes(name) ? ['a', 'b'] : 'b'
}

function outcome(name: string, parse: () => object): unknown {
  try {
    return (parse() as Record<string, unknown>)[name]
  } catch (error) {
    if (/Pass --[\w-]+ once/.test((error as Error).message)) return REFUSED
    throw error
  }
}

function parsed<F = RunFlags>(words: string[], addFlags: (command: Command) => Command = addRunFlags): F {
  return addFlags(withCommonFlags(new Command())).parse(words, { from: 'user' }).opts() as F
}

const WITH_VALUES = Object.entries<Field>({ ...JOB_FIELDS, ...SERVICE_FIELDS })
  .filter(([, { kind }]) => kind.placeholder !== '')
  .map(([name]) => name)

for (const path of ['run', 'map', 'tune', 'serve', 'finetune', 'notebook', 'dev', 'job again', 'providers'])
  test(`swarm ${path}: a second flag adds, wins or is refused`, async (t) => {
    let command = await createProgram([])
    for (const word of path.split(' ')) command = command.commands.find((each) => each.name() === word)!
    for (const name of WITH_VALUES) {
      const flag = flagLabel(name)
      if (!command.options.some(({ long }) => long === flag)) continue
      const parse = (): object => {
        command.parseOptions([flag, 'a', flag, 'b'])
        return command.opts()
      }
      t.deepEqual(outcome(name, parse), expected(name), flag)
    }
  })

for (const [name, addFlags] of Object.entries({ run: addRunFlags, serve: addServeFlags, map: addMapFlags }))
  test(`swarm ${name}: a flag acts the same on both sides of the file or the inputs`, (t) => {
    const known = addFlags(new Command()).options.map((option) => option.attributeName())
    for (const field of WITH_VALUES.filter((each) => known.includes(each))) {
      const before = parsed<MapFlags>([flagLabel(field), 'a'], addFlags)
      const after = [flagLabel(field), 'b']
      const parse = (): object =>
        name === 'map'
          ? parseMapArguments(before, ['1..3', ...after, '--', 'ls']).flags
          : flagsAroundFile(name, before, after, addFlags).flags
      t.deepEqual(outcome(field, parse), expected(field), field)
    }
  })

test('the last of two values that cannot be combined wins, with a warning', async (t) => {
  const { workDir, env } = makePlace(t)
  for (const [command, name, first, second] of [
    ['serve', 'adapter', 'a', 'b'],
    ['finetune', 'validation', 'a.jsonl', 'b.jsonl'],
    ['run', 'requirements', 'a.txt', 'none'],
    ['run', 'requirements', 'none', 'a.txt']
  ] as const) {
    const words = [`--${name}`, first, `--${name}`, second]
    const parser = (await createProgram([])).commands.find((each) => each.name() === command)!
    parser.parseOptions(words)
    t.is(parser.opts()[name], second)
    if (command !== 'serve') continue
    const { stderr } = await start([command, ...words, '--help'], { cwd: workDir, env }).ended
    t.is(stderr, 'warning: --adapter b replaces --adapter a\n')
  }
})

test('a second restriction can be stricter, but not looser', (t) => {
  const fromLooseToStrict = [
    ['isolation', 'any', 'network', 'user,network', 'full'],
    ['only', 'anyone', 'anna,ben', 'ben'],
    ['only', 'friends', 'mine']
  ]
  for (const [name = '', ...values] of fromLooseToStrict)
    for (const [i, first] of values.entries())
      for (const [j, second] of values.entries())
        t.is(
          outcome(name, () => parsed([`--${name}`, first, `--${name}`, second])),
          j >= i ? second : REFUSED
        )
})

test('setup scripts run in order, each as it would alone, until one fails', (t) => {
  const run = (...setup: string[]): [number | null, string] => {
    const script = readSubmission({ setup }, ['ls'], {}, false).setup ?? ''
    const { status, stdout } = spawnSync('bash', ['-e', '-o', 'pipefail', '-c', script], { cwd: '/', encoding: 'utf8' })
    return [status, stdout]
  }
  t.deepEqual(run("cd /usr; echo 'a  b' # first", 'exit 0', 'cat <<E\n$PWD\nE'), [0, 'a  b\n/\n'])
  t.deepEqual(run('false && echo a', 'echo b'), [1, ''])
  t.deepEqual(run('echo a', 'false; echo b', 'echo c'), [1, 'a\n'])
})

test('a single value reaches the node and the recipe as it was typed', async (t) => {
  const directory = projectFolder(t, { 'a.txt': 'six' })
  const file = join(directory, 'a.txt')
  const fields = parsed(['--setup', 'make', '--requirements', file])
  const { body } = await describeJob({ fields, command: ['ls'], env: {}, directory })
  t.like(body, { setup: 'make', requirements: file, recipe: { flags: { setup: 'make', requirements: file } } })
})

const FILES = { 'a.txt': 'six==1.16.0', 'b.txt': '-r c.txt\nrich', 'c.txt': 'tqdm<5', 'requirements.txt': 'httpx' }

test('several requirements files and --with are installed together, with or without a working directory', async (t) => {
  const folder = projectFolder(t, FILES)
  for (const workingDir of ['.', 'none']) {
    const job = { command: 'ls', requirements: ['a.txt', 'b.txt'], with: 'attrs', workingDir }
    const { body, project } = await requestedJob({ job, folder }, {})
    t.deepEqual(linesIn(project).toSorted(), ['attrs', 'rich', 'six==1.16.0', 'tqdm<5'], workingDir)
    t.is(body.packages?.text, project.packages?.text)
    t.deepEqual(body.recipe?.flags['requirements'], [join(folder, 'a.txt'), join(folder, 'b.txt')])
  }
})

test('requirements that cannot be installed together are refused', async (t) => {
  const folder = projectFolder(t, { ...FILES, 'environment.yml': '', 'bad.txt': 'rich\n--no-binary rich' })
  for (const [second, message] of [
    ['none', /none cannot be combined with a file/],
    ['environment.yml', /conda environment .* cannot be combined/],
    ['missing.txt', /missing\.txt does not exist/],
    ['bad.txt', /bad\.txt, line 2: '--no-binary'/]
  ] as const)
    await t.throwsAsync(requestedJob({ job: { command: 'ls', requirements: ['a.txt', second] }, folder }, {}), {
      message
    })
})

test('--region any asks for what no --region does', (t) => {
  t.deepEqual(readNeeds({ region: 'any' }), readNeeds({}))
})

function fileWith(t: ExecutionContext, text: string): string {
  return join(projectFolder(t, { 'file.yaml': text }), 'file.yaml')
}

test('--unset takes every field by its name in files or as a flag, and refuses others', (t) => {
  for (const [name, { inFiles = name }] of Object.entries<Field>(JOB_FIELDS)) {
    if (name === 'command') continue
    t.deepEqual(parsed(['--unset', inFiles, '--unset', flagLabel(name).slice(2)]).unset, [name, name])
  }
  for (const word of ['gpu', 'command', 'port', ''])
    t.throws(() => parsed(['--unset', word]), { message: /Use one of these fields: .*\bgpus\b/ })
})

test('an unset field of a job file is not even checked, and a flag for it still applies', (t) => {
  const fields = 'requirements: gone.txt\ndata: {a: ./gone}\nenv: {TOKEN: }\nenvFile: gone\ntimeouts: {start: 5m}'
  const typed = parsed(['--unset', 'requirements,data,env,envFile,timeouts', '--timeout', 'bids=5s'])
  const file = readJobFile(fileWith(t, `command: ls\ncpus: 3\n${fields}`), {}, typed)
  const made = readSubmission(withFlags(file, typed).flags, file.command, {}, false, { variables: file.env })
  t.deepEqual([made.requirements, made.data, made.env, made.times], [undefined, [], {}, { bidsMs: 5000 }])
  t.is(made.needs.cpus, 3)
})

const JOB = '{command: ls, gpus: A100, cpus: 3}'
const STUDY = `name: s\nmetric: m\ntrials: 1\nspace: {x: {type: int, min: 1, max: 2}}\njob: ${JOB}`
type Needs = { gpus?: unknown; cpus?: unknown } | undefined

function ofTask(tool: Parameters<typeof convert>[0]): (file: string, flags: RunFlags) => Needs {
  return (file, flags) => {
    const task = convert(tool, file, { flags, args: [], variables: {}, own: {} })
    return readNeeds(withFlags(taskParts(task, {}), flags).flags)
  }
}

const KINDS_OF_FILES: Record<string, [text: string, needs: (file: string, flags: RunFlags) => Needs]> = {
  pipeline: [`gpus: H100\nsteps: {a: ${JOB}}`, (file, flags) => readStepsFile(file, flags, {}).steps[0]?.job.needs],
  study: [STUDY, (file, { unset = [] }) => readStudyFile(file, { unset }, {}).job.needs],
  service: [`name: s\njob: ${JOB}`, (file, flags) => readService(flags as ServeFlags, [file], {}).job.needs],
  SkyPilot: ['resources: {accelerators: A100, cpus: 3}\nrun: ls', ofTask('SkyPilot')],
  dstack: ['type: task\nresources: {gpu: A100, cpu: 3}\ncommands: [ls]', ofTask('dstack')],
  Slurm: ['#!/bin/sh\n#SBATCH --gpus=1 --cpus-per-task=3\nls', ofTask('Slurm')]
}

for (const [kind, [text, needs]] of Object.entries(KINDS_OF_FILES))
  test(`--unset lifts one field of a ${kind} file`, (t) => {
    const file = fileWith(t, text)
    t.truthy(needs(file, {})?.gpus)
    t.like(needs(file, { unset: ['gpus'] }), { gpus: undefined, cpus: 3 })
  })

test('an env file that is unset, or that a step replaces, is still not uploaded', (t) => {
  const unset = { unset: ['envFile'] }
  const job = '{command: ls, envFile: secret.txt}'
  const keptOut = [
    readJobFile(fileWith(t, job), {}, unset).secretFiles,
    readStepsFile(fileWith(t, `steps: {a: ${job}}`), unset, {}).steps[0]?.without,
    readStepsFile(fileWith(t, 'envFile: secret.txt\nsteps: {a: {command: ls}}'), unset, {}).steps[0]?.without,
    readStepsFile(fileWith(t, 'envFile: secret.txt\nsteps: {a: {command: ls, envFile: []}}'), {}, {}).steps[0]?.without,
    readStudyFile(fileWith(t, STUDY.replace(JOB, job)), unset, {}).without,
    readService(unset as ServeFlags, [fileWith(t, `name: s\njob: ${job}`)], {}).without
  ]
  for (const paths of keptOut) t.regex(paths?.join() ?? '', /\/secret\.txt/)
})

test("--unset is refused without a file, and for a step's own restriction", (t) => {
  t.throws(() => readService({ unset: ['gpus'] }, ['ls'], {}), { message: /this command has none/ })
  const file = fileWith(t, 'steps: {a: {command: ls, only: mine}}')
  t.throws(() => readStepsFile(file, { unset: ['only'] }, {}), { message: /own restriction/ })
})

test('--unset lifts the flags and the variables of an earlier job', (t) => {
  const flags = { gpus: 'A100', cpus: '3', envFile: ['/a.env'] }
  const earlier = { job: 'j', command: ['ls'], archive: '', variables: ['LR'], flags }
  t.deepEqual(earlierWithoutUnset(earlier, { unset: ['gpus', 'env'] }), {
    ...earlier,
    flags: { cpus: '3' },
    variables: []
  })
  t.throws(() => earlierWithoutUnset(earlier, { unset: ['envFile'] }), { message: /only together/ })
})
