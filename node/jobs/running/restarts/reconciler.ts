/**
 * Completes the downloaded result of a job that has restarted or lost a worker: each file is there once, a lost worker's
 * backup is added, and a known loss makes the result incomplete.
 */
import { EndCause, type JobId, type PeerId } from '../../../../protocol/messages/messages.ts'
import { gangOf, type Job } from '../../../../protocol/requester/job.ts'
import { restartsOf } from '../../../../protocol/requester/losses.ts'
import { type BackupObjects, checkedBytes, writeSavedFiles } from '../../../files/storage/backup-list.ts'
import { pause } from '../../../core/waiting.ts'
import { isTransient } from '../../../files/transfer/errors.ts'
import { withBackup } from '../../../files/storage/remote-backup.ts'
import type { StorageService } from '../../../files/storage/service.ts'
import type { JobFiles, JobRecord, UnpackedOutput } from '../../../files/transfer/job-files.ts'
import { fillNewFolder, logNumberOf, outputFolderName, type Provider } from '../../../files/transfer/output-folder.ts'
import { directoriesOf, findAppended, findNotRestored, findSurplus, findTorn } from './findings.ts'
import { readResultFolder, removeFiles, type ResultFolder, sizeOfFiles } from './folder.ts'
import { type LostWorker, lostWorkers, readWorkerBackup } from './lost-worker.ts'

const MAX_TRIES = 20
const RETRY_MS = 15_000
const BACKUP_TIMEOUT_MS = 6 * 3_600_000

export interface ReconcilerOptions {
  self: PeerId
  files: Pick<JobFiles, 'get' | 'save' | 'saveSurplus' | 'backupDir'>
  saved: Pick<StorageService, 'stores' | 'source'>
  jobOf: (job: JobId) => Job | undefined
  maxBytes: () => number
}

interface Recovery {
  /** Its `reason` says what has become of the worker's files. */
  row: UnpackedOutput
  replaced: string[]
  lacksResults: boolean
}

export class Reconciler {
  readonly #options: ReconcilerOptions

  constructor(options: ReconcilerOptions) {
    this.#options = options
  }

  /** Such a result has to be downloaded, to be compared with their backups. */
  hasLostWorkers(id: JobId): boolean {
    return this.#lostWorkers(this.#options.jobOf(id)).length > 0
  }

  #lostWorkers(job: Job | undefined): LostWorker[] {
    const gang = gangOf(job)
    // With --sync, the surviving ranks have the complete model.
    if (gang === undefined || job?.result?.outcome.cause !== EndCause.succeeded || job.spec.needs.perNode) return []
    return job.spec.needs.minNodes > 0 ? lostWorkers(gang, job.result.outputs) : []
  }

  /** A result that cannot be reconciled is incomplete, since it may have files twice or lack some. */
  async reconcile(id: JobId, signal: AbortSignal): Promise<void> {
    const { files } = this.#options
    await this.#reconcile(id, signal).catch(async ({ message }: Error) => {
      signal.throwIfAborted()
      const record = files.get(id)
      const reason = `its restored files could not be checked: ${message}`
      if (record !== undefined)
        await files.save({
          ...record,
          unpacked: record.unpacked.map((row) => ({ ...row, reason: row.reason || reason }))
        })
    })
  }

  /** Can be repeated after a crash, since the notes in the results are removed last. */
  async #reconcile(id: JobId, signal: AbortSignal): Promise<void> {
    const { files, jobOf } = this.#options
    const job = jobOf(id)
    const record = files.get(id)
    if (job === undefined || record === undefined || (restartsOf(job) === 0 && !this.hasLostWorkers(id))) return
    const unpacked = structuredClone(record.unpacked)
    const dropped = [...(record.dropped ?? [])]
    const isLead = ({ peer }: Provider): number => Number(peer === gangOf(job)?.driver)
    const rows = unpacked.filter(({ folder }) => folder !== '').sort((a, b) => isLead(b) - isLead(a))
    const folders = await Promise.all(rows.map(async ({ folder }) => await readResultFolder(folder)))
    const isKnown = (who: Provider): boolean => dropped.some(({ peer, name }) => peer === who.peer && name === who.name)

    const replaced: string[][] = []
    const withRecovered = [...folders]
    for (const worker of this.#lostWorkers(job).filter((each) => !isKnown(each))) {
      const { row, ...recovery } = await this.#recover(job, record, worker, withRecovered, signal)
      const isIncomplete = recovery.lacksResults && record.acceptsLoss !== true
      if (isIncomplete || !row.missing) unpacked.push({ ...row, reason: isIncomplete ? row.reason : '' })
      if (!row.missing) withRecovered.push(await readResultFolder(row.folder))
      dropped.push({ peer: row.peer, name: row.name, reason: row.reason })
      replaced.push(recovery.replaced)
    }

    const lost = directoriesOf(findNotRestored(folders))
    const reason = `files in ${lost} were missing or torn in the backup from which the job restarted`
    if (lost !== '' && rows[0] !== undefined && !dropped.some((each) => each.reason === reason)) {
      const members = Object.values(job.gangs).flatMap((gang) => gang.members)
      const { peer, name } = members.find((each) => each.peer === job.loss?.peer) ?? rows[0]
      dropped.push({ peer, name, reason })
      if (record.acceptsLoss !== true) rows[0].reason = [rows[0].reason, reason].filter(Boolean).join('; ')
    }

    const surplus = findSurplus(folders, replaced.flat())
    const appendedTo = [...new Set([...(record.appendedTo ?? []), ...findAppended(folders, surplus)])]
    const torn = record.torn ?? findTorn(folders, surplus)
    for (const [at, row] of rows.entries()) {
      await files.saveSurplus(id, row, surplus[at] ?? [])
      row.sizeBytes = Math.max(0, row.sizeBytes - (await sizeOfFiles(row.folder, surplus[at] ?? [])))
    }
    await files.save({ ...(files.get(id) ?? record), unpacked, dropped, appendedTo, torn })
    for (const [at, { folder }] of rows.entries()) await removeFiles(folder, surplus[at] ?? [])
  }

  async #recover(
    job: Job,
    record: JobRecord,
    worker: LostWorker,
    folders: ResultFolder[],
    stopping: AbortSignal
  ): Promise<Recovery> {
    const { self, saved, files } = this.#options
    const maxBytes = this.#options.maxBytes()
    const empty = { peer: worker.peer, name: worker.name, folder: '', sha256: '', sizeBytes: 0, missing: true }
    const unpack = async (objects: BackupObjects): Promise<Recovery> => {
      const backup = await readWorkerBackup(objects, job.attempt, worker, folders)
      const lost = directoriesOf(backup.missing)
      const sizeBytes = checkedBytes(objects, [...backup.files.values()], maxBytes)
      const missing = backup.files.size === 0
      const fill = async (partial: string): Promise<unknown> => await writeSavedFiles(objects, backup.files, partial)
      const name = outputFolderName(worker, [worker, ...record.unpacked])
      const { folder } = missing ? empty : await fillNewFolder(record.output, name, logNumberOf(record.logName), fill)
      const row = { ...empty, folder, sizeBytes, missing, reason: lossText(!missing, lost) }
      // Nobody knows what a worker wrote after its last backup, so it counts that it wrote any file of its own.
      return { row, replaced: backup.replaced, lacksResults: !missing || lost !== '' }
    }
    const signal = AbortSignal.any([stopping, AbortSignal.timeout(BACKUP_TIMEOUT_MS)])
    const holder = gangOf(job)?.head ?? self
    const address = {
      self,
      job: job.job,
      attempt: job.attempt,
      holder,
      tempDir: files.backupDir(job.job),
      maxBytes,
      signal
    }
    for (let tries = 1; ; tries++)
      try {
        const recovery = await withBackup(saved, address, unpack)
        // The lead lacks a backup only if it has been deleted.
        if (recovery === undefined) throw new Error('the lead no longer has them')
        return recovery
      } catch (error) {
        stopping.throwIfAborted()
        if (isTransient(error) && tries < MAX_TRIES) await pause(RETRY_MS, stopping)
        else {
          const reason = `the job continued without it, and its backed-up files cannot be downloaded: ${(error as Error).message}`
          return { row: { ...empty, reason }, replaced: [], lacksResults: true }
        }
      }
  }
}

function lossText(hasBackup: boolean, lost: string): string {
  const backup = hasBackup ? ', and its files are those of its last backup' : ''
  if (lost !== '') return `the job continued without it${backup}; its newest files in ${lost} are lost`
  return `the job continued without it${hasBackup ? `${backup}; any newer ones` : ', and any files that tasks wrote there'} are lost`
}
