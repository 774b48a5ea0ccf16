/**
 * Lets a job wait for a map. A map's name resolves to its newest worker, which then stands for the whole map: a worker
 * can end long before the last piece, and is stopped even if the map succeeds.
 */
import { NodeError, NodeErrorCode } from '../core/errors.ts'
import { until } from '../machine/privileged/host/wait.ts'
import type { MapProgress, MapSource } from './node.ts'

const FIRST_WORKER_MS = 30_000
const POLL_MS = 100

export class AwaitedMaps {
  /** After a restart, waiting jobs resume before the maps do. */
  readonly #ready = Promise.withResolvers<MapSource>()
  #source: MapSource | undefined

  use(source: MapSource): void {
    this.#source = source
    this.#ready.resolve(source)
  }

  async progress(name: string): Promise<MapProgress | undefined> {
    return await this.#source?.progress(name)
  }

  /** A map submits its first worker shortly after `swarm map --detach` has returned. */
  async untilFirstWorker(name: string, hasWorker: () => Promise<boolean>): Promise<void> {
    const isSettled = async () => (await this.progress(name))?.state !== 'running' || (await hasWorker())
    await until(isSettled, FIRST_WORKER_MS, POLL_MS)
  }

  /** @throws NodeError earlierFailed */
  async untilSucceeded(name: string, signal: AbortSignal): Promise<void> {
    const map = await (await this.#ready.promise).ended(name, signal)
    signal.throwIfAborted()
    checkNotFailed(name, map)
  }

  /** @throws NodeError earlierFailed */
  async checkIfEnded(name: string): Promise<void> {
    checkNotFailed(name, await this.progress(name))
  }
}

function checkNotFailed(name: string, map: MapProgress | undefined): void {
  if (map?.state === 'running' || (map?.state === 'completed' && map.failed === 0)) return
  const why =
    map === undefined ? 'was removed; run it again' : `did not finish all its pieces; see \`swarm map show ${name}\``
  throw new NodeError(NodeErrorCode.earlierFailed, `this job will not start, because the map ${name} ${why}`)
}
