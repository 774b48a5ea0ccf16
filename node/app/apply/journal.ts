/**
 * What applying a job's result has changed, with the files that it replaced. A change is recorded before it is made, so
 * the disk may have either of its versions.
 */
import { hash } from 'node:crypto'
import { realpathSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as z from 'zod'
import { withFileLock } from '../../core/disk/file-lock.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { readJsonSync } from '../../core/text/json.ts'
import { internalError } from '../command/errors.ts'
import { statOf } from '../../files/tree/disk.ts'
import { removeLeftover } from '../../files/tree/writer.ts'
import { LargeFiles } from './large-files.ts'
import {
  hasResultHere,
  type JobRecord,
  openRecords,
  readRecord,
  recordsFolder,
  removeExpired,
  rootOf
} from './record.ts'

const LOCK_TIMEOUT_MS = 10 * 60_000

const ChangeSchema = z.object({
  path: z.string(),
  /** Versions as in `disk.ts`. */
  before: z.string(),
  after: z.string(),
  isUndone: z.boolean(),
  /** Where the job's bytes were appended. `after` is then their digest. */
  appended: z.object({ at: z.number(), end: z.number() }).optional(),
  /** The mode of a deleted directory, and of an entry that got another mode in place. */
  mode: z.number().optional(),
  /** The owner of a deleted directory. */
  owner: z.object({ uid: z.number(), gid: z.number() }).optional(),
  /** The earlier result that got the replaced file back. See `large-files.ts`. */
  returnedTo: z.string().optional(),
  /** What an earlier apply of the same job changed at this path. It is the next to be undone. */
  get previous(): z.ZodOptional<typeof ChangeSchema> {
    return ChangeSchema.optional()
  }
})

export type Change = z.infer<typeof ChangeSchema>

export class Journal {
  readonly folder: string
  readonly submission: JobRecord | undefined
  readonly #dataDir: string
  readonly #job: string
  readonly #file: string
  readonly #incompleteFile: string
  readonly #changes: Map<string, Change>

  constructor(dataDir: string, job: string) {
    this.folder = join(journalsFolder(dataDir), job)
    this.submission = readRecord(dataDir, job)
    this.#dataDir = dataDir
    this.#job = job
    this.#file = join(this.folder, 'changes.json')
    this.#incompleteFile = join(this.folder, 'incomplete.json')
    const stored =
      statOf(this.#file) === undefined ? [] : z.array(ChangeSchema).safeParse(readJsonSync(this.#file)).data
    if (stored === undefined)
      throw internalError(
        'ERR_APPLY_JOURNAL',
        `${this.#file} is damaged, so it is unknown what was applied`,
        `the replaced files lie beside it; move ${this.folder} away to start over`
      )
    this.#changes = new Map(stored.map((change) => [change.path, change]))
  }

  /** Those that were not undone. */
  get changes(): Change[] {
    return [...this.#changes.values()].filter(({ isUndone }) => !isUndone)
  }

  /** Whether an unfinished job may still read the files of this job's result. */
  get isContinued(): boolean {
    const open = this.submission === undefined ? [] : openRecords(this.#dataDir, rootOf(this.submission))
    return open.some((record) => record.pending && record.continues?.includes(this.#job) && !hasResultHere(record))
  }

  /** When the last change was recorded, by the clock of the file system. */
  get recordedAtMs(): number {
    return statOf(this.#file)?.mtimeMs ?? 0
  }

  largeFiles(): LargeFiles {
    return new LargeFiles(this.#dataDir)
  }

  changeAt(path: string): Change | undefined {
    return this.#changes.get(path)
  }

  async record(changes: readonly Change[]): Promise<void> {
    for (const change of changes) this.#changes.set(change.path, change)
    await makeFolder(this.folder, 0o700)
    await replaceFile(this.#file, JSON.stringify([...this.#changes.values()]))
  }

  /** Like `record`, and deletes the files that were saved for the changes that these replace. */
  async revise(changes: readonly Change[]): Promise<void> {
    const saved = changes.map(({ path }) => this.savedPath(path))
    await this.record(changes)
    for (const file of saved) removeLeftover(file)
  }

  /** Notes the directories of an incomplete result, such as a backup, since a newer one may follow. */
  async noteIncomplete(folders: readonly string[]): Promise<void> {
    await makeFolder(this.folder, 0o700)
    await replaceFile(this.#incompleteFile, JSON.stringify([...new Set([...this.#incompleteFolders(), ...folders])]))
  }

  /** Whether these directories have taken the place of an incomplete result that was applied. */
  isSupersededBy(folders: readonly string[]): boolean {
    return this.#incompleteFolders().some((folder) => !folders.includes(folder))
  }

  #incompleteFolders(): string[] {
    return z.array(z.string()).safeParse(readJsonSync(this.#incompleteFile)).data ?? []
  }

  /** Where the file that was last replaced at `path` is saved. */
  savedPath(path: string): string {
    const depth = depthOf(this.changeAt(path))
    return join(this.folder, depth === 0 ? this.#idOf(path) : `${this.#idOf(path)}-${depth}`)
  }

  /** Where a file is written before it gets its name. It is always the same, so that a later run removes leftovers. */
  stagingPath(path: string): string {
    return join(dirname(path), `.swarm-apply-${this.#idOf(path)}`)
  }

  #idOf(path: string): string {
    return hash('sha256', JSON.stringify([this.#job, path])).slice(0, 32)
  }
}

function depthOf(change: Change | undefined): number {
  return change?.previous === undefined ? 0 : 1 + depthOf(change.previous)
}

/** Runs `work` while no other command applies or undoes a result. Two jobs may write the same files. */
export async function withJournal<T>(
  { dataDir, job, onWait }: { dataDir: string; job: string; onWait: (pid: number) => void },
  work: (journal: Journal) => Promise<T>
): Promise<T> {
  const timeout = AbortSignal.timeout(LOCK_TIMEOUT_MS)
  const lockedWork = async (): Promise<T> => {
    removeExpired(journalsFolder(dataDir), job)
    return await work(new Journal(dataDir, job))
  }
  try {
    return await withFileLock(join(recordsFolder(dataDir), 'apply.lock'), lockedWork, onWait, timeout)
  } catch (cause) {
    if (cause !== timeout.reason) throw cause
    throw internalError('ERR_APPLY_BUSY', 'another command is still applying a result', 'try again later', { cause })
  }
}

function journalsFolder(dataDir: string): string {
  return join(realpathSync(recordsFolder(dataDir)), 'applied')
}
