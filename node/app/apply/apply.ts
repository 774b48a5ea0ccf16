/** Applies a job's result: plans, asks once, and writes. Only the CLI does this, never the node. */
import { join } from 'node:path'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { withJournal } from './journal.ts'
import { addApprovals, addWritten } from './ledger.ts'
import { type Decision, isWrite, planApply } from './plan.ts'
import { type JobRecord, markSettled } from './record.ts'
import { type ResultToApply, survey } from './survey.ts'
import { undoChanges, type Undone, writePlan } from './writer.ts'

/** `project` is a yes only for the files of the project. */
export type Answer = boolean | 'project'

export interface ApplyOptions extends ResultToApply {
  /** Gets all files that have questions. After a no, the others are still applied. */
  confirm: (files: readonly Decision[]) => Promise<Answer>
  /** Called with the pid of another command that is applying a result. */
  onWait: (pid: number) => void
}

export async function applyResult(options: ApplyOptions): Promise<Decision[]> {
  const { dataDir, record, confirm, onWait, signal } = options
  const plan = planApply(await survey(options))
  const doubtful = plan.filter(({ questions }) => questions.length > 0)
  const answer = doubtful.length === 0 || (await confirm(doubtful))
  signal?.throwIfAborted()
  const isAgreed = ({ questions }: Decision): boolean =>
    questions.length === 0 || answer === true || (answer === 'project' && !questions.includes('outside'))
  const agreed = plan.map(
    (file): Decision => (isAgreed(file) ? file : { ...file, action: 'keep', reason: 'unconfirmed' })
  )
  if (agreed.every(({ action }) => action === 'keep')) return agreed
  return await withJournal({ dataDir, job: record.job, onWait }, async (journal) => {
    if (options.doubts.includes('incomplete')) await journal.noteIncomplete(options.folders)
    const files = await writePlan(agreed, journal, signal)
    await addWritten(dataDir, record, files)
    if (!options.doubts.includes('stranger'))
      await addApprovals(dataDir, record, files.filter(isWrite), options.providers)
    return files
  })
}

export async function undoResult(
  { dataDir, record, onWait }: Pick<ApplyOptions, 'dataDir' | 'record' | 'onWait'>,
  isDryRun: boolean
): Promise<Undone[]> {
  const files = await withJournal({ dataDir, job: record.job, onWait }, (journal) => undoChanges(journal, isDryRun))
  if (!isDryRun) await markSettled(dataDir, record)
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
