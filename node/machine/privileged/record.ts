/**
 * A write-ahead record of each job's resources, in one small file. The file is written before the job's first
 * namespace, link, cgroup, table or file, and is removed last. So the sweep, which cleans up after a crash, finds
 * everything whenever the crash happened.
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
  /** A short hash of the node ID. */
  owner: string
  name: JobName
  /** The job's unprivileged user and group. */
  uid: number
  /** UDP port of its WireGuard socket. */
  listenPort: number
  /** The WireGuard implementation of its device. With `none`, the link only holds the job's addresses. */
  device: 'kernel' | 'wireguard-go' | 'none'
  /** The process of wireguard-go, once it has been started. A sweep finds an unrecorded one by its command line. */
  daemon?: ProcessId
  /** Name of the warm-pool network that this job took, if any. The device's UAPI socket keeps that name. */
  base?: string
  /** Set before the job is connected to the internet. */
  egress?: true
}

/** The records of one owner, in `<stateDir>/records`. */
export class Records {
  readonly #folder: string
  readonly #cache = new Map<JobName, JobRecord>()

  constructor(stateDir: string) {
    this.#folder = join(stateDir, 'records')
  }

  /**
   * Writes a record atomically. It is not fsynced, since that would delay every lease reservation by 20-70 ms on a busy
   * disk. After a power failure only a job's folder is left, which a sweep finds by its name.
   */
  async write(record: Omit<JobRecord, 'version'>): Promise<JobRecord> {
    const versioned = { version: RECORD_VERSION, ...record }
    await mkdir(this.#folder, { recursive: true, mode: 0o700 })
    await replaceFile(this.#path(record.name), JSON.stringify(versioned))
    this.#cache.set(record.name, versioned)
    return versioned
  }

  /** The record of a job that this process created. Undefined for all others: a restarted node does not adopt jobs. */
  get(name: JobName): JobRecord | undefined {
    return this.#cache.get(name)
  }

  /** The uids of all jobs of this process. */
  uids(): Set<number> {
    return new Set([...this.#cache.values()].map((record) => record.uid))
  }

  /** Reads a job's record from the disk, for a sweep. Undefined if there is none or if it is damaged. */
  async read(name: JobName): Promise<JobRecord | undefined> {
    try {
      return JSON.parse(await readFile(this.#path(name), 'utf8')) as JobRecord
    } catch {
      return undefined
    }
  }

  /** Names of all records on disk. Includes partly written ones, although those jobs have no resources yet. */
  async names(): Promise<JobName[]> {
    const entries = await readdir(this.#folder).catch(() => [])
    return [...new Set(entries.map((entry) => entry.split('.')[0] ?? '').filter((name) => NAME_PATTERN.test(name)))]
  }

  /** Removes a record. This is the last step of a teardown. */
  async remove(name: JobName): Promise<void> {
    this.#cache.delete(name)
    await rm(this.#path(name), { force: true })
    await rm(`${this.#path(name)}.new`, { force: true })
  }

  #path(name: JobName): string {
    return join(this.#folder, `${name}.json`)
  }
}
