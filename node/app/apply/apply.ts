/** Applies a job's result: plans, asks once, and writes. Only the CLI does this, never the node. */
import { dirname, join } from 'node:path'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { withJournal } from './journal.ts'
import { addApprovals, addWritten, ledgerStamp, readWritten, restoreWritten } from './ledger.ts'
import { type Decision, isWrite, planApply, withWholeMoves } from './plan.ts'
import { type JobRecord, markApplied, rootOf } from './record.ts'
import { type ResultToApply, survey } from './survey.ts'
import { undoChanges, type Undone } from './undo.ts'
import { writePlan } from './writer.ts'

/** `project` is a yes only for the files of the project. */
export type Answer = boolean | 'project'

export interface ApplyOptions extends ResultToApply {
  /** Gets all files that have questions. After a no, the others are still applied. */
  confirm: (files: readonly Decision[]) => Promise<Answer>
  /** Called with the pid of another command that is applying a result. */
  onWait: (pid: number) => void
}

export async function applyResult(options: ApplyOptions): Promise<Decision[]> {
  const { dataDir, record, onWait, signal } = options
  const answers = new Map<string, Answer>()
  const decide = async (): Promise<Decision[]> => await confirmed(planApply(await survey(options)), answers, options)
  const stamp = ledgerStamp(dataDir, rootOf(record))
  const early = await decide()
  return await withJournal({ dataDir, job: record.job, onWait }, async (journal) => {
    // Another job's result may have been applied in the meantime.
    const plan = ledgerStamp(dataDir, rootOf(record)) === stamp ? early : await decide()
    if (plan.every(({ action }) => action === 'keep')) return plan
    if (options.doubts.includes('incomplete')) await journal.noteIncomplete(options.folders)
    const files = await writePlan(plan, journal, signal)
    await addWritten(dataDir, record, files, journal)
    if (!options.doubts.includes('stranger'))
      await addApprovals(dataDir, record, files.filter(isWrite), options.providers)
    return files
  })
}

/** Asks what is not in `answers` yet, and keeps the files that get no yes. */
async function confirmed(
  plan: readonly Decision[],
  answers: Map<string, Answer>,
  { confirm, signal }: ApplyOptions
): Promise<Decision[]> {
  const keysOf = ({ path, questions }: Decision): string[] => questions.map((question) => `${question} ${path}`)
  const doubtful = plan.filter((file) => keysOf(file).some((key) => !answers.has(key)))
  const answer = doubtful.length === 0 || (await confirm(doubtful))
  signal?.throwIfAborted()
  for (const key of doubtful.flatMap(keysOf)) answers.set(key, answer)
  const isAgreed = (file: Decision): boolean =>
    keysOf(file).every(
      (key) => answers.get(key) === true || (answers.get(key) === 'project' && !file.questions.includes('outside'))
    )
  return withWholeMoves(
    plan.map((file) => (isAgreed(file) ? file : { ...file, action: 'keep', reason: 'unconfirmed' }))
  )
}

export async function undoResult(
  { dataDir, record, onWait }: Pick<ApplyOptions, 'dataDir' | 'record' | 'onWait'>,
  isDryRun: boolean
): Promise<Undone[]> {
  const files = await withJournal({ dataDir, job: record.job, onWait }, async (journal) => {
    const undone = await undoChanges(journal, isDryRun)
    const restored = new Set(undone.flatMap(({ path, action }) => (action === 'restore' ? path : [])))
    if (!isDryRun) await restoreWritten(dataDir, record, restored, journal)
    return undone
  })
  if (!isDryRun) await markApplied(dataDir, record, false)
  return files
}

/** Git rewrites these even for `git status`, and they only stage files. A commit also changes a ref. */
export function isStaging({ path }: Decision, { project }: JobRecord): boolean {
  return path.includes('/.git/') && ['index', 'objects'].some((name) => isWithin(path, join(project, '.git', name)))
}

/** Whether this machine lacks the file, although the local run would have left it, and it is no tool's setting. */
export function isMissed(file: Decision, record: JobRecord): boolean {
  if (file.action !== 'keep') return false
  if (isWithin(file.path, record.project)) return !isStaging(file, record)
  return file.reason !== 'home-hidden' && file.reason !== 'home-library'
}

/** Whether the project has every change of the job, and has lost none of another job that the user did not give up. */
export function isComplete(files: readonly Decision[], record: JobRecord, isRequested: boolean): boolean {
  return !files.some((file) => isMissed(file, record) || (file.rival !== undefined && !isRequested))
}

/** The files of overlapping jobs that now lie beside this job's version of a file which both wrote, by job. */
export function remainingOfRivals(
  dataDir: string,
  record: JobRecord,
  files: readonly Decision[]
): Map<string, string[]> {
  const replaced = files.filter((file) => file.rival !== undefined && isWrite(file))
  if (replaced.length === 0) return new Map()
  const places = new Set(replaced.map(({ rival, path }) => `${rival} ${dirname(path)}`))
  const own = new Set(files.map(({ path }) => path))
  const remaining = [...readWritten(dataDir, rootOf(record))].filter(
    ([path, { job }]) => !own.has(path) && places.has(`${job} ${dirname(path)}`)
  )
  const byJob = Map.groupBy(remaining, ([, { job }]) => job)
  return new Map(Array.from(byJob, ([job, entries]) => [job, entries.map(([path]) => path)]))
}
