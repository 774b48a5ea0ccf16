/**
 * After a node is restored from a backup, keeps its workloads from being loaded until the owner confirms the restore.
 */
import { CONFIRM_RESTORE_HINT } from '../../core/state/recoveries.ts'
import { isUnconfirmedRestore, restoredMarkerFile } from '../../core/disk/restored.ts'
import { watchFile } from '../../core/disk/watch-file.ts'
import { ApiError } from '../schema/errors.ts'

/**
 * API paths that are blocked meanwhile: workloads that are not loaded would look stopped or missing, and a new one
 * could overwrite them.
 */
const WORKLOAD_PATHS = /^\/v1\/(?:studies|maps|steps|services|sharing|run\/(?!job$)[^/]+)(?:\/|$)/
/**
 * Still allowed: the restore brought back API keys that were revoked after the backup, and the owner must be able to
 * revoke them before confirming.
 */
const KEY_REQUESTS = /^(?:GET|DELETE) \/v1\/sharing\/keys(?:\/|$)/

export class WorkloadHold {
  readonly #dataDir: string
  #open: (() => void) | undefined
  #unwatch: (() => void) | undefined

  constructor(dataDir: string) {
    this.#dataDir = dataDir
  }

  /** Calls `open` once: immediately, or after the restore is confirmed. */
  start(open: () => void): void {
    this.#open = open
    if (!this.#tryOpen()) this.#unwatch = watchFile(restoredMarkerFile(this.#dataDir), () => void this.#tryOpen())
  }

  /** @throws ApiError for a request about workloads while they are held */
  check(method: string, path: string): void {
    if (this.#tryOpen() || !WORKLOAD_PATHS.test(path) || KEY_REQUESTS.test(`${method} ${path}`)) return
    const message = 'workloads are paused because this node was restored from a backup'
    throw new ApiError(409, 'ERR_RESTORE_UNCONFIRMED', message, CONFIRM_RESTORE_HINT)
  }

  #tryOpen(): boolean {
    const open = this.#open
    if (open === undefined) return true
    if (isUnconfirmedRestore(this.#dataDir)) return false
    this.#open = undefined
    this.close()
    open()
    return true
  }

  close(): void {
    this.#unwatch?.()
  }
}
