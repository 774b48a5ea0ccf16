/**
 * Overlapping jobs and the user change files at random. The oracle is a local directory in which the same operations run
 * in the order of their submission. `RUNS=10000` tries that many new cases, and `SEED` repeats a run.
 */
import { deepStrictEqual as assertEqual } from 'node:assert'
import fs from 'node:fs'
import { dirname, join } from 'node:path'
import test from 'ava'
import fc from 'fast-check'
import { type Job, Machine, readTree, type Tree, writeTree } from './_machine.ts'
import { isComplete } from './apply.ts'
import { markSettled } from './record.ts'

const RUNS = Number(process.env['RUNS'] ?? 30)
const MAX_ROUNDS = 12
const FILES = ['log', 'model', 'score', 'cache.tmp', 'out/log', 'out/model', 'out/big.tmp', 'data/a', 'data/b']
const FOLDERS = ['out', 'data']

type Operation =
  | { kind: 'write' | 'append' | 'append the same' | 'write the same' | 'delete'; path: string }
  | { kind: 'rename'; path: string; to: string }
  | { kind: 'remove directory' | 'move directory'; path: string }

const file = fc.constantFrom(...FILES)
const ofUser: fc.Arbitrary<Operation> = fc.record({ kind: fc.constantFrom('write', 'append', 'delete'), path: file })
const ofJob: fc.Arbitrary<Operation> = fc.oneof(
  { weight: 3, arbitrary: ofUser },
  { weight: 3, arbitrary: fc.record({ kind: fc.constantFrom('append', 'append the same'), path: fc.constant('log') }) },
  fc.record({ kind: fc.constantFrom('append the same', 'write the same'), path: file }),
  fc.record({ kind: fc.constant('rename'), path: file, to: file }),
  fc.record({ kind: fc.constantFrom('remove directory', 'move directory'), path: fc.constantFrom(...FOLDERS) })
)
const cases = fc.record({
  /** What each file is at first. */
  start: fc.tuple(...FILES.map(() => fc.constantFrom('hers', 'hers', 'returned', 'returned', 'empty', 'absent'))),
  jobs: fc.array(
    fc.record({
      operations: fc.array(ofJob, { minLength: 1, maxLength: 3 }),
      /** What the user does after this submission. */
      edits: fc.array(ofUser, { maxLength: 1 }),
      endsAt: fc.nat()
    }),
    { minLength: 1, maxLength: 3 }
  ),
  /** What she does with the results afterwards. */
  commands: fc.array(fc.tuple(fc.constantFrom('apply', 'undo'), fc.nat(2)), { maxLength: 5 })
})

const isIgnored = (path: string): boolean => path.endsWith('.tmp')

/** Returns what the operation does in any directory. Its text shows who has made it. */
function actionOf(operation: Operation, who: string, seen: Tree): (root: string) => void {
  return (root) => {
    const path = join(root, operation.path)
    const inFolder = (target: string): string => {
      fs.mkdirSync(dirname(target), { recursive: true })
      return target
    }
    const move = (to: string): unknown => fs.existsSync(path) && fs.renameSync(path, inFolder(to))
    if (operation.kind === 'write') fs.writeFileSync(inFolder(path), `written by ${who}\n`)
    else if (operation.kind === 'write the same') fs.writeFileSync(inFolder(path), seen[operation.path] ?? 'same\n')
    else if (operation.kind === 'append') fs.appendFileSync(inFolder(path), `row of ${who}\n`)
    else if (operation.kind === 'append the same') fs.appendFileSync(inFolder(path), 'ok\n')
    else if (operation.kind === 'rename') move(join(root, operation.to))
    else if (operation.kind === 'move directory') move(`${path} of ${who}`)
    else fs.rmSync(path, { recursive: true, force: true })
  }
}

/**
 * Leaves out what no result can show: the removal of something that is not there, and a second operation on a path,
 * which could cancel the first.
 */
function isVisible(operation: Operation, seen: Tree, touched: string[]): boolean {
  const paths = operation.kind === 'rename' ? [operation.path, operation.to] : [operation.path]
  const isRelated = (one: string, other: string): boolean => `${one}/`.startsWith(`${other}/`)
  const exists = Object.keys(seen).some((path) => isRelated(path, operation.path))
  if (!exists && !/write|append/.test(operation.kind)) return false
  if (paths[0] === paths[1]) return false
  if (paths.some((path) => touched.some((other) => isRelated(path, other) || isRelated(other, path)))) return false
  touched.push(...paths)
  return true
}

/** A file that is written with the content that was sent looks touched, so the rows of the user and of others stay. */
function isRewrittenAndAppended(path: string, operations: Operation[]): boolean {
  const kinds = operations.flatMap((operation) => (operation.path === path ? operation.kind : []))
  return kinds.includes('write the same') && kinds.some((kind) => kind.startsWith('append'))
}

function withFolders(tree: Tree): string[] {
  return [...new Set(Object.keys(tree).flatMap((path) => [dirname(path), path]))].filter((path) => path !== '.')
}

/** Runs a job in a copy of what it is sent, and in the oracle. */
async function submit(machine: Machine, operations: Operation[], who: string, oracle: string): Promise<Job> {
  const sent = Object.fromEntries(Object.entries(readTree(machine.project)).filter(([path]) => !isIgnored(path)))
  const copy = join(machine.root, who)
  writeTree(copy, sent)
  const touched: string[] = []
  for (const operation of operations.filter((each) => isVisible(each, sent, touched)))
    for (const root of [copy, oracle]) actionOf(operation, who, sent)(root)
  const left = readTree(copy)
  const written = Object.entries(left).filter(([path]) => touched.includes(path) || !withFolders(sent).includes(path))
  const deleted = withFolders(sent).filter((path) => !withFolders(left).includes(path))
  const note = deleted.map((path) => `${path}\n`).join('')
  const pending = { isYes: true, isStrict: true }
  return await machine.run([{ ...Object.fromEntries(written), 'swarm-deleted.txt': note }], { pending })
}

/** Undoes jobs as long as that does anything, and moves away what is in the way. Returns each state of the project. */
async function undoAll(machine: Machine, jobs: Job[]): Promise<Tree[]> {
  const states = [readTree(machine.project)]
  for (let round = 0, isDone = false; round < MAX_ROUNDS && !isDone; round++) {
    isDone = true
    for (const job of jobs) {
      const files = await job.undo()
      states.push(readTree(machine.project))
      isDone &&= files.length === 0
      for (const { path, action } of round >= jobs.length ? files : [])
        if (action === 'keep') fs.rmSync(path, { force: true })
    }
  }
  return states
}

function withSortedRows(tree: Tree): Tree {
  return Object.fromEntries(Object.entries(tree).map(([path, text]) => [path, text.split('\n').sort().join('\n')]))
}

test('complete results leave the project as the local runs do, and no apply or undo loses a version', async (t) => {
  t.timeout(RUNS * 20_000)
  const seed = Number(process.env['SEED'] ?? ('RUNS' in process.env ? Math.floor(Math.random() * 2 ** 31) : 1))
  t.log(`seed ${seed}`)
  let comparisons = 0
  const property = fc.asyncProperty(cases, async ({ start, jobs, commands }) => {
    const treeOf = (kind: string, text: string): Tree =>
      Object.fromEntries(FILES.filter((_, at) => start[at] === kind).map((path) => [path, text && `${text} ${path}\n`]))
    using machine = new Machine({ '.gitignore': '*.tmp\n', ...treeOf('hers', 'her'), ...treeOf('empty', '') })
    const returned = Object.entries(treeOf('returned', 'returned')).filter(([path]) => !isIgnored(path))
    await (await machine.run([Object.fromEntries(returned)])).apply()
    const oracle = join(machine.root, 'oracle')
    writeTree(oracle, readTree(machine.project))

    const submitted: Array<{ job: Job; endsAt: number }> = []
    const edited: string[] = []
    const ofAllJobs = jobs.flatMap(({ operations }) => operations)
    for (const [at, { operations, edits, endsAt }] of jobs.entries()) {
      submitted.push({ job: await submit(machine, operations, `job ${at}`, oracle), endsAt })
      const seen = readTree(machine.project)
      // Nothing records an unsent file, so its deletion counts as made before the jobs.
      const recorded = edits.filter(({ kind, path }) => kind !== 'delete' || !isIgnored(path))
      const distinct = recorded.filter(({ path }) => !isRewrittenAndAppended(path, ofAllJobs))
      for (const edit of distinct.filter((each) => isVisible(each, seen, edited)))
        for (const root of [machine.project, oracle]) actionOf(edit, 'the user', seen)(root)
    }
    const hers = readTree(machine.project)
    const results = readTree(join(machine.root, 'results'))

    let areComplete = true
    for (const { job } of submitted.toSorted((a, b) => a.endsAt - b.endsAt)) {
      // As `swarm run --yes` answers.
      const confirm = async (files: ReadonlyArray<{ questions: string[] }>) =>
        !files.some(({ questions }) => questions.includes('unsent'))
      const files = await job.apply({ isRequested: false, confirm })
      await markSettled(machine.dataDir, job.record)
      areComplete &&= isComplete(files, job.record, false)
    }
    if (areComplete) {
      comparisons++
      assertEqual(withSortedRows(readTree(machine.project)), withSortedRows(readTree(oracle)))
      for (const { job } of submitted) await job.apply({ isRequested: false })
      assertEqual(withSortedRows(readTree(machine.project)), withSortedRows(readTree(oracle)))
    }

    for (const [command, at] of commands) await submitted[at % submitted.length]?.job[command]()
    const applied = submitted.map(({ job }) => job)
    const found = [...(await undoAll(machine, applied)), ...applied.map(({ folders }) => readTree(folders[0]!))]
    const lost = Object.entries(hers).filter(
      ([path, text]) => text !== '/' && !found.some((tree) => tree[path]?.startsWith(text))
    )
    assertEqual(lost, [])
    assertEqual(readTree(join(machine.root, 'results')), results)
  })
  await fc.assert(property, { seed, numRuns: RUNS, includeErrorInReport: true })
  t.log(`${comparisons} of ${RUNS} cases were complete`)
  t.true(comparisons > RUNS / 5)
})
