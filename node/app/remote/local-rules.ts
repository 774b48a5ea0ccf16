/** This machine's `only` and `strict` settings and dataset rules, of which the host's node knows nothing. */
import { isWithin, stricterOf } from '../../core/text/only.ts'
import { isNodeFolder } from '../../files/archive/node-folder.ts'
import type { Invocation } from '../command/command.ts'
import { UsageError } from '../command/errors.ts'
import { ensureNode } from '../connection/background.ts'
import type { NodePlace } from '../connection/connect.ts'
import { answer, type ApiClient } from '../http/client.ts'
import { type Job, notSent } from './upload.ts'

const PATHS_PER_REQUEST = 1000

export class LocalRules {
  readonly #place: NodePlace
  readonly #invocation: Invocation<object>

  constructor(place: NodePlace, invocation: Invocation<object>) {
    this.#place = place
    this.#invocation = invocation
  }

  get strict(): boolean {
    return this.#place.config.strict
  }

  /** Empty if the user has not chosen. */
  async only(): Promise<string> {
    const node = await this.#node()
    const running = node && (await answer(node.privacy.$get())).only
    return strictest(this.#place.config.only, running, "this machine's running node")
  }

  async saveOnly(only: string): Promise<object> {
    const node = await ensureNode(this.#place, this.#invocation)
    return await answer(node.privacy.$put({ json: { only } }))
  }

  /** @throws UsageError for a name of this machine's datasets, and the node's error for a restricted file */
  async checkDatasets(jobs: readonly Job[], files: readonly string[]): Promise<void> {
    const node = await this.#node()
    if (node === undefined) return
    const { sets } = await answer(node.data.$get())
    for (const { name, path } of jobs.flatMap(({ data = [] }) => data)) {
      const own = path === undefined ? sets.find((set) => set.name === name) : undefined
      if (own === undefined) continue
      const hint =
        own.only === undefined
          ? `upload it with --data ${name}=${own.path}`
          : 'its rule would be lost; run without --on'
      throw notSent(`this machine's named dataset ${name}`, hint)
    }
    if (sets.every(({ only }) => only === undefined)) return
    for (let at = 0; at < files.length; at += PATHS_PER_REQUEST) {
      const [path = '', ...morePaths] = files.slice(at, at + PATHS_PER_REQUEST)
      await answer(node.data.admit.$post({ json: { path, morePaths } }))
    }
  }

  /** A machine that never had a node has no datasets, and needs no node now. */
  async #node(): Promise<ApiClient | undefined> {
    return (await isNodeFolder(this.#place.dataDir)) ? await ensureNode(this.#place, this.#invocation) : undefined
  }
}

/** A job's `only` replaces the host's setting, also a later one, so it is sent only if that setting is too wide. */
export function onlyToSend(own: string, ofHost: string, host: string): string | undefined {
  return isWithin(ofHost, own) ? undefined : strictest(own, ofHost, host)
}

/** @throws UsageError if neither rule includes the other */
function strictest(own: string | undefined, other: string | undefined, whose: string): string {
  const only = own && other ? stricterOf(own, other) : own || other || ''
  if (only !== undefined) return only
  throw new UsageError(`your setting 'only ${own}' conflicts with 'only ${other}' of ${whose}`, 'choose with --only')
}
