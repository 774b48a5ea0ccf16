/**
 * One volume on disk. The volume exists as long as its record does, so deleting the record evicts it atomically.
 *
 * `volume.json`: the record.
 * `files/`: the untrusted content that jobs see.
 * `jobs/JOB`: an empty marker file for each job that has mounted the volume.
 */
import { chmod, mkdir, opendir, readFile, realpath, rm, unlink, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import * as z from 'zod'
import { isPresent } from '../../core/disk/missing.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { syncToDisk } from '../../core/disk/sync.ts'
import { tryParseJson } from '../../core/text/json.ts'
import { du } from '../../machine/privileged/host/du.ts'
import { removeFolder } from '../../machine/privileged/host/remove-folder.ts'

export const TRASH = 'removed'
/** The minimum size charged per file. Empty files take no blocks, but must not exhaust the disk's inodes. */
const MIN_BYTES_PER_FILE = 4096

const VolumeRecord = z.object({
  requester: z.string(),
  name: z.string(),
  sizeBytes: z.number(),
  usedAt: z.number(),
  /** The ID of the boot in which the volume was last written. Cleared once its files are synced to disk. */
  dirtyInBoot: z.string().optional()
})
type VolumeRecord = z.infer<typeof VolumeRecord>

export class VolumeDirectory {
  readonly files: string
  readonly record: VolumeRecord
  /** The leases that have it mounted. */
  readonly leases: Set<string> = new Set()
  /** An evicted volume is not given to new jobs, and its files are deleted when its last lease ends. */
  isEvicted = false
  readonly #dir: string

  constructor(dir: string, record: VolumeRecord) {
    this.#dir = dir
    this.files = join(dir, 'files')
    this.record = record
  }

  static async read(dir: string): Promise<VolumeDirectory | undefined> {
    const text = await readFile(join(dir, 'volume.json'), 'utf8').catch(() => '')
    const { data } = VolumeRecord.safeParse(tryParseJson(text))
    return data && new VolumeDirectory(dir, data)
  }

  async addJob(job: string): Promise<void> {
    await mkdir(join(this.#dir, 'jobs'), { recursive: true, mode: 0o700 })
    await mkdir(this.files, { recursive: true })
    await chmod(this.files, 0o755)
    await writeFile(join(this.#dir, 'jobs', job), '')
  }

  /**
   * Deletes accelerate's default configuration. It is cached in `~/.cache`, and `accelerate config default` never
   * replaces it, so a job would train with an earlier job's precision and GPU count.
   */
  async dropJobSettings(): Promise<void> {
    // A running job may need these files, and could swap a directory for a symlink.
    if (this.leases.size > 0) return
    const dir = join(await realpath(this.files), 'huggingface/accelerate')
    if ((await realpath(dir).catch(() => '')) !== dir) return
    for (const kind of ['yaml', 'json']) await unlink(join(dir, `default_config.${kind}`)).catch(() => {})
  }

  hasJob(job: string): boolean {
    return isPresent(join(this.#dir, 'jobs', job))
  }

  async save(isDurable = false): Promise<void> {
    if (!this.isEvicted) await replaceFile(join(this.#dir, 'volume.json'), JSON.stringify(this.record), { isDurable })
  }

  async isEmpty(): Promise<boolean> {
    if (!isPresent(this.files)) return true
    await using entries = await opendir(this.files)
    return (await entries.read()) === null
  }

  async measure(): Promise<void> {
    if (await this.isEmpty()) return void (this.record.sizeBytes = 0)
    const [kib, files] = await Promise.all([du([this.files], 'kib'), du([this.files], 'inodes')])
    this.record.sizeBytes = Math.max(kib * 1024, Math.max(1, files) * MIN_BYTES_PER_FILE)
  }

  async evict(): Promise<void> {
    await rm(join(this.#dir, 'volume.json'), { force: true })
    this.isEvicted = true
    if (this.record.dirtyInBoot === undefined && isPresent(this.#dir)) await syncToDisk(this.#dir)
  }

  async delete(): Promise<void> {
    await removeFolder(this.#dir, join(dirname(this.#dir), TRASH))
  }
}
