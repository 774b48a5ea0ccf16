/**
 * Stores copies of the datasets that a client has converted for a job, so that the client can delete its files
 * immediately.
 */
import { constants } from 'node:fs'
import { copyFile, readdir, rm } from 'node:fs/promises'
import { basename, join } from 'node:path'
import type { JobId } from '../../../protocol/messages/messages.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { checkGranted } from '../../core/disk/granted.ts'
import { syncTree } from '../../core/disk/sync.ts'
import { isLocalDataPath } from './address.ts'
import type { JobOrigin } from './dataset-use.ts'
import { realPathOf } from './disk-files.ts'
import { DataError, DataErrorCode, withDatasetName } from './errors.ts'
import { checkName } from './library.ts'
import type { RequestedData } from './own-sets.ts'
import { scan } from './scan.ts'

interface Submission {
  data?: RequestedData[]
  origin?: JobOrigin | undefined
  dryRun?: boolean | undefined
}

export class ConvertedSets {
  readonly #dir: string

  constructor(dir: string) {
    this.#dir = dir
  }

  /**
   * Copies the converted datasets, and returns a submission that reads the copies. It inherits the originals' `--only`
   * rules, which restrict the providers that may receive them.
   * @throws DataError
   */
  async adopt<S extends Submission>(job: JobId, submission: S): Promise<S> {
    if (submission.data?.some(({ convertedFrom }) => convertedFrom !== undefined) !== true) return submission
    const paths = [...(submission.origin?.paths ?? [])]
    const results = [...(submission.origin?.results ?? [])]
    const data: RequestedData[] = []
    for (const { convertedFrom, ...set } of submission.data) {
      if (convertedFrom !== undefined && isLocalDataPath(convertedFrom)) {
        checkGranted(convertedFrom)
        paths.push(await realPathOf(convertedFrom))
      }
      // A dry run sends no data.
      if (convertedFrom !== undefined && submission.dryRun !== true) {
        set.path = await this.#copy(job, set)
        results.push(set.path)
      }
      data.push({ ...set, ...(convertedFrom !== undefined && { convertedFrom }) })
    }
    return { ...submission, data, origin: { ...submission.origin, paths, results } }
  }

  /** It goes when the job ends. Unlike the rest of the node's directory, it may hold datasets. */
  dirOf(job: JobId): string {
    return join(this.#dir, job)
  }

  async remove(job: JobId): Promise<void> {
    await rm(this.dirOf(job), { recursive: true, force: true })
  }

  /** The jobs that have copies. */
  async jobs(): Promise<JobId[]> {
    return await readdir(this.#dir).catch(() => [])
  }

  async #copy(job: JobId, { name, path = '' }: RequestedData): Promise<string> {
    checkName(name)
    // `scan` checks that the file may be read. Run it on the source first, so that copying cannot bypass those checks.
    const [first] = await withDatasetName(name, scan(path))
    if (first?.file !== path)
      throw new DataError(DataErrorCode.unreadable, `dataset ${name}: a converted dataset must be a single file`)
    const folder = join(this.#dir, job, name)
    await makeFolder(folder, 0o700)
    const copy = join(folder, basename(path))
    // Copy the file. With a hard link, its metadata would change when the client deletes its own link, and it would
    // count as modified.
    await copyFile(path, copy, constants.COPYFILE_FICLONE)
    await syncTree(join(this.#dir, job))
    return copy
  }
}
