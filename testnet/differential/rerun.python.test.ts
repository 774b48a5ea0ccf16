/** After each of a random sequence of edits, a map or a pipeline equals a plain local run, and has repeated nothing needlessly. */
import { existsSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { MapSubmission } from '../../node/workloads/maps/maps.ts'
import type { StepsSubmission } from '../../node/workloads/pipelines/setup.ts'
import { createRng, type Rng } from '../../protocol/rng.ts'
import { pick, pieceProgram, Project } from './_rerun-project.ts'
import { filesIn, put, RerunStage } from './_rerun-stage.ts'
import { seeds } from './_seeds.ts'

const ROUNDS = 10
const PIECE = ['python3', '-S', 'piece.py']
const NOTES = 'notes.txt'

type Edits = Record<string, () => unknown>

/** Makes one or two edits, and returns their names. */
async function edit(rng: Rng, groups: readonly Edits[]): Promise<string[]> {
  const names: string[] = []
  for (let left = 1 + rng.below(2); left > 0; left--) {
    const [name, change] = pick(rng, Object.entries(pick(rng, groups)))
    await change()
    names.push(name)
  }
  return names
}

function after(edits: Edits, then: () => void): Edits {
  return Object.fromEntries(Object.entries(edits).map(([name, change]) => [name, () => [change(), then()]]))
}

/** The result folder of a map according to the manual, from a plain loop. */
function loop(world: RerunStage, inputs: readonly string[], variables: Record<string, string>) {
  const files: Record<string, string> = { 'results.txt': '' }
  const failed: string[] = []
  for (const [at, input] of inputs.entries()) {
    const own = `piece-${at + 1}`
    const ran = world.run(world.stage.dir, [...PIECE, input], { ...variables, SWARM_PIECE: String(at + 1) })
    if (ran.status === 0) files['results.txt'] += ran.stdout
    else failed.push(basename(input))
    for (const [name, text] of Object.entries(filesIn(ran.folder)))
      files[ran.status === 0 ? join('files', `files/${name}` in files ? own : '', name) : join('failed', own, name)] =
        text
  }
  return { files, failed }
}

/** Without the table and the logs, which have times and providers, and without what was moved aside. */
function resultsIn(folder: string): Record<string, string> {
  const isResult = (name: string): boolean => !/^earlier-|(^|\/)(pieces\.csv|log\.txt|notes\.txt)$|\.log$/.test(name)
  return Object.fromEntries(Object.entries(filesIn(folder)).filter(([name]) => isResult(name)))
}

/** What the user has written into the results. It must never be lost. */
class UserFiles {
  readonly #texts = new Map<string, string>()
  readonly #output: string
  readonly #project: Project

  constructor(output: string, project: Project) {
    this.#output = output
    this.#project = project
  }

  write(path: string): void {
    if (this.#texts.get(path) !== undefined && path.endsWith(NOTES)) return
    this.#texts.set(path, `by hand ${this.#project.fresh()}`)
    put(path, this.#texts.get(path) ?? '')
  }

  remove(path: string): void {
    for (const file of this.#texts.keys()) if (file.startsWith(path)) this.#texts.delete(file)
    rmSync(path, { recursive: true, force: true })
  }

  get lost(): string[] {
    const present = new Set(Object.values(filesIn(this.#output)))
    return [...this.#texts].flatMap(([path, text]) => (present.has(text) ? [] : path))
  }
}

async function mapAfterEdits(t: ExecutionContext, seed: number): Promise<void> {
  const rng = createRng(seed)
  const world = new RerunStage(t)
  const { stage } = world
  const project = new Project(world, rng)
  const user = new UserFiles(stage.output, project)
  const isNumbered = rng.below(4) === 0
  const folder = join(stage.dir, 'in')
  const inputs = (): string[] => readdirSync(folder).sort()
  /** The pieces that must not run again, with their positions. */
  let done = new Map<string, number>()
  const writeInput = (name: string): void => {
    const letters = ['o', 's', 'd'].map((letter) => pick(rng, [letter, '-'])).join('')
    put(join(folder, name), `${letters}${rng.below(8) === 0 ? 'f' : '-'}${project.fresh()}`)
    done.delete(name)
  }
  const tamper = (change: (path: string) => void) => (): void => {
    const results = Object.entries(resultsIn(stage.output))
    if (results.length === 0) return
    const [name, text] = pick(rng, results)
    if (name !== 'results.txt') done.delete(text.split(' ')[1] ?? '')
    change(join(stage.output, name))
  }
  const program = (): void => project.write('piece.py', pieceProgram(project.fresh(), isNumbered))
  const unused = (): void => project.write('evaluate.py', `print(${project.fresh()})`)
  const ofInputs: Edits = {
    'new input': () => writeInput(`${pick(rng, ['a', 'b', 'c', 'd', 'e', 'f'])}.txt`),
    'changed input': () => writeInput(pick(rng, inputs())),
    'removed input': () => inputs().length > 1 && rmSync(join(folder, pick(rng, inputs()))),
    'touched input': () => utimesSync(join(folder, pick(rng, inputs())), 2e9, 1e9 + rng.below(1e6))
  }
  const others: Edits = {
    'unused program': () => [unused(), project.isDynamic && done.clear()],
    restart: async () => await world.restart(),
    notes: () => user.write(join(stage.output, pick(rng, ['', 'files', 'files/own']), NOTES)),
    'edited result': tamper((path) => user.write(path)),
    'removed result': tamper((path) => user.remove(path)),
    'removed folder': () => [user.remove(stage.output), done.clear()]
  }
  const ofAll = after({ ...project.sharedEdits, ...project.dataEdits, program }, () => done.clear())
  for (const name of ['b.txt', 'c.txt', 'e.txt']) writeInput(name)
  program()
  unused()
  const story: string[] = []
  for (let round = 0; round < ROUNDS; round++) {
    if (round > 0) story.push((await edit(rng, [ofInputs, others, ofAll])).join(' + '))
    const message = `seed ${seed}: ${story.join(', ')}`
    const job = { ...project.fields, data: project.data, command: [...PIECE, '{}'] }
    await stage.begin(['in/*'], [], { job: job as unknown as MapSubmission['job'], env: project.env })
    const view = await stage.ended()
    const isNeedless = (name: string, at: number): boolean => done.has(name) && (!isNumbered || done.get(name) === at)
    const reusable = inputs().flatMap((name, at) => (isNeedless(name, at) ? `piece ${name}` : []))
    const needless = world.executed().filter((one) => reusable.includes(one))
    const paths = inputs().map((name) => join('in', name))
    const { files, failed } = loop(world, paths, { ...project.env, ...world.variablesOf(job) })
    world.executed()
    t.deepEqual(
      { state: view.state, failed: view.failed, files: resultsIn(stage.output), needless, lost: user.lost },
      { state: 'completed', failed: failed.length, files, needless: [], lost: [] },
      message
    )
    t.is(Object.keys(filesIn(stage.output)).filter((name) => /^failed.*log$/.test(name)).length, failed.length, message)
    done = new Map(inputs().flatMap((name, at) => (failed.includes(name) ? [] : [[name, at] as const])))
  }
}

/** Each step reads the one before it. */
const CHAIN = ['prepare', 'embed', 'train', 'evaluate']

/** A step writes some files that depend on all that it sees. Their number and names change with its version. */
function stepProgram(name: string, version: string, rng: Rng): string {
  const names = ['a', 'b', 'c', 'd'].filter((_, at) => at === Number(version) % 4 || rng.below(2) === 0)
  return `"""One of prepare.py, train.py and evaluate.py."""
import sys
from common import save, state
def evaluate(): pass  # not evaluate.py
seen = state("${name}").translate(str.maketrans("df", "xy"))
for name in ${JSON.stringify(names)}:
    save("parts/" + name, "o ${version} " + seen + str(sys.argv[1:]))
`
}

async function pipelineAfterEdits(t: ExecutionContext, seed: number): Promise<void> {
  const rng = createRng(seed)
  const world = new RerunStage(t)
  const { dir, output } = world.stage
  const project = new Project(world, rng)
  const user = new UserFiles(output, project)
  let names = CHAIN
  let argument = '0'
  /** The steps from this one on may run. */
  let first = 0
  const from = (name: string): void => void (first = Math.min(first, CHAIN.indexOf(name)))
  const writeProgram = (name: string): void => {
    const version = project.fresh()
    if (name === 'embed') project.write('piece.py', pieceProgram(version))
    else project.write(`${name}.py`, stepProgram(name, version, rng))
    from(project.isDynamic ? 'prepare' : name)
  }
  const tamper = (change: (path: string) => void) => (): void => {
    const results = Object.keys(resultsIn(output))
    if (results.length === 0) return
    const name = pick(rng, results)
    from(name.split('/')[0] ?? '')
    change(join(output, name))
  }
  const ofSteps: Edits = {
    ...Object.fromEntries(CHAIN.map((name) => [`program of ${name}`, () => writeProgram(name)])),
    'argument of evaluate': () => [(argument = project.fresh()), from('evaluate')],
    // The result of train has to be downloaded once no step reads it.
    'with or without evaluate': () => [(names = CHAIN.slice(0, 7 - names.length)), from(names.at(-1) ?? '')]
  }
  const others: Edits = {
    restart: async () => await world.restart(),
    notes: () => user.write(join(output, pick(rng, ['', 'prepare', 'train', 'evaluate']), NOTES)),
    'edited result': tamper((path) => user.write(path)),
    'removed result': tamper((path) => user.remove(path)),
    'removed folder': () => {
      const name = pick(rng, names)
      user.remove(join(output, name))
      from(name)
    }
  }
  const groups = [
    ofSteps,
    ofSteps,
    others,
    { ...after(project.sharedEdits, () => from('prepare')), ...after(project.dataEdits, () => from('embed')) }
  ]
  const jobOf = (name: string, before: string) => ({
    ...project.fields,
    waitMs: 0,
    command:
      name === 'embed' ? [...PIECE, '{}'] : ['python3', '-S', `${name}.py`, name === 'evaluate' ? argument : '0'],
    data: name === 'prepare' ? [] : name === 'embed' ? project.data : [{ name: 'input', path: before }]
  })
  for (const name of CHAIN) writeProgram(name)
  const story: string[] = []
  for (let round = 0; round < ROUNDS; round++) {
    if (round > 0) story.push((await edit(rng, groups)).join(' + '))
    const steps = names.map((name, at) => ({
      name,
      after: [],
      dir,
      env: project.env,
      job: jobOf(name, `job:${names[at - 1]}`),
      ...(name === 'embed' ? { map: { inputs: ['job:prepare/parts/*'], from: dir } } : {})
    }))
    const file = join(dir, 'steps.yaml')
    writeFileSync(file, JSON.stringify(steps))
    let view = await world.steps.begin({ name: 'all', output, file, steps } as unknown as StepsSubmission)
    while (view.state === 'running') view = await world.steps.wait('all', view.version, AbortSignal.timeout(120_000))
    const ran = world.executed().map((one) => (one.startsWith('piece') ? 'embed' : one))
    const needless = ran.filter((name) => CHAIN.indexOf(name) < first)

    const expected: Record<string, string> = {}
    let before = ''
    for (const name of names) {
      const job = jobOf(name, before)
      const variables = { ...project.env, ...world.variablesOf(job) }
      if (name === 'embed') {
        const parts = Object.keys(filesIn(before)).map((part) => join(before, part))
        before = join(world.top, `embed-${round}`)
        for (const [path, text] of Object.entries(loop(world, parts, variables).files)) put(join(before, path), text)
      } else before = world.run(dir, job.command, variables).folder
      for (const [path, text] of Object.entries(filesIn(before))) expected[join(name, path)] = text
    }
    world.executed()
    const found = Object.entries(resultsIn(output)).map(([path, text]) => [path.replace(/\/j-\d+/, ''), text] as const)
    const files = Object.entries(expected)
    t.deepEqual(
      {
        state: view.state,
        files: found.sort(),
        needless,
        lost: user.lost,
        second: existsSync(join(output, 'train-2'))
      },
      { state: 'completed', files: files.sort(), needless: [], lost: [], second: false },
      `seed ${seed}: ${story.join(', ')}; ${view.steps.map(({ reason }) => reason).join(' ')}`
    )
    first = CHAIN.length
  }
}

test('a map after random edits equals a plain loop, repeats no piece needlessly, and loses no file of the user', async (t) => {
  for (const seed of seeds(t, [1])) await mapAfterEdits(t, seed)
})

test('a pipeline after random edits equals its programs run in turn, and repeats no step needlessly', async (t) => {
  for (const seed of seeds(t, [1])) await pipelineAfterEdits(t, seed)
})
