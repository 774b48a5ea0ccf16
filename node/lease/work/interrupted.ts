/**
 * The record of a lease whose program may have written files. If the node dies, its next start finds the record in the
 * lease's folder, and packs those files instead of deleting them. The next release may read it.
 */
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { syncFileSystem } from '../../core/disk/sync.ts'
import { readJsonSync } from '../../core/text/json.ts'
import type { LevelName } from '../../machine/privileged/isolation.ts'
import type { LocalMounts } from '../../machine/privileged/mounts/local-paths.ts'
import type { Limits, Privileged } from '../../machine/privileged/verbs.ts'
import type { PythonEnvironment } from '../environment/python.ts'
import type { ResultFolders } from '../runtime/pack-output.ts'

const FILE = 'packing.json'
const SYNC_DELAY_MS = 2000

export interface PackingRecord {
  level: LevelName
  limits: Limits
  folders: ResultFolders
  localMounts?: LocalMounts | undefined
}

/** A lease of an earlier run of this node. `packing` is set once its files are being packed. */
export interface InterruptedLease extends PackingRecord {
  /** Of the level that wrote the files, since no other can read them. */
  privileged: Privileged
  environment: PythonEnvironment
  packing?: Promise<void>
}

/**
 * The record and the job's uploaded files are synced a little later, so that the shortest jobs do not pay for it. Until
 * then, a power cut can lose what the program has synced.
 */
export function writePackingRecord(folder: string, record: PackingRecord): void {
  writeFileSync(join(folder, FILE), JSON.stringify(record), { mode: 0o600 })
  setTimeout(() => existsSync(join(folder, FILE)) && void syncFileSystem(folder), SYNC_DELAY_MS).unref()
}

/** Undefined if there is none, or if a power cut has left it empty. */
export function readPackingRecord(folder: string): PackingRecord | undefined {
  return readJsonSync<PackingRecord>(join(folder, FILE))
}

/** Call it before the sandbox's files are removed, or a later start would take their absence for an empty result. */
export function removePackingRecord(folder: string): void {
  rmSync(join(folder, FILE), { force: true })
}
