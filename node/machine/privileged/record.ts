/**
 * Records what is about to be made for each job, in one small file. The file exists before the first namespace, link,
 * cgroup, table or file of the job, and is removed last, so that a sweep after a crash at any moment finds everything.
 */
import { mkdir, readdir, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { type JobName, NAME_PATTERN } from './names.ts'
import { replaceFile } from './host/replace-file.ts'
import type { ProcessId } from './host/process-table.ts'

/** Version of the file's format. A sweep needs only `name`, so it also handles records of newer versions. */
const RECORD_VERSION = 1

/** What a sweep has to know about a job's resources. All other names derive from owner and name. */
export interface JobRecord {
  version: number
  owner: string
  name: JobName
  /** The job's unprivileged user and group. */
  uid: number
  /** UDP port of its WireGuard socket. */
  listenPort: number
  /** What made its device, and has to remove it. With `none`, the link only holds the job's addresses. */
  device: 'kernel' | 'wireguard-go' | 'none'
  /** The process of wireguard-go, once it has been started. A sweep finds an unrecorded one by its command line. */
  daemon?: ProcessId
  /**
   * Name of the network made ahead of time that this job took, if it did. The UAPI socket of the device keeps that
   * name.
   */
  base?: string
  /** Set before the job is connected to the internet. */
  egress?: true
}

/** The records of one owner, in `<stateDir>/records`. */
export class Records {
  readonly #folder: string
  readonly #known = new Map<JobName, JobRecord>()

  constructor(stateDir: string) {
    this.#folder = join(stateDir, 'records')
  }

  /**
   * Writes a record and renames it into place, so that a node killed at any moment leaves all of it or nothing. It is
   * not synced to the disk, since that would delay every hold by 20-70 ms on a busy disk. After a power failure nothing
   * is left of a job but its folder, which a sweep finds by the folder's own name.
   */
  async write(record: Omit<JobRecord, 'version'>): Promise<JobRecord> {
    const full = { version: RECORD_VERSION, ...record }
    await mkdir(this.#folder, { recursive: true, mode: 0o700 })
    await replaceFile(this.#path(record.name), JSON.stringify(full))
    this.#known.set(record.name, full)
    return full
  }

  /** The record of a job that this process made. Undefined for all others: a restarted node takes over no jobs. */
  get(name: JobName): JobRecord | undefined {
    return this.#known.get(name)
  }

  /** The uids of all jobs of this process. */
  uids(): Set<number> {
    return new Set([...this.#known.values()].map((record) => record.uid))
  }

  /** Reads a job's record from the disk, for a sweep. Undefined if there is none or if it is damaged. */
  async read(name: JobName): Promise<JobRecord | undefined> {
    try {
      return JSON.parse(await readFile(this.#path(name), 'utf8')) as JobRecord
    } catch {
      return undefined
    }
  }

  /** Names of all records on the disk. Unfinished ones are included, although nothing was made for those jobs yet. */
  async names(): Promise<JobName[]> {
    const entries = await readdir(this.#folder).catch(() => [])
    return [...new Set(entries.map((entry) => entry.split('.')[0] ?? '').filter((name) => NAME_PATTERN.test(name)))]
  }

  /** Removes a record. This is the last step of a teardown. */
  async remove(name: JobName): Promise<void> {
    this.#known.delete(name)
    await rm(this.#path(name), { force: true })
    await rm(`${this.#path(name)}.new`, { force: true })
  }

  #path(name: JobName): string {
    return join(this.#folder, `${name}.json`)
  }
}
