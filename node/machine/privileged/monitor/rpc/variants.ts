/** The full sandbox with and without WireGuard, and what a node has made with them. */
import { join } from 'node:path'
import type { PrivilegedAt } from '../../abilities.ts'
import { PrivilegedError } from '../../error.ts'
import { LEVELS } from '../../isolation.ts'
import type { PrivilegedOptions } from '../../jobs.ts'
import { createPrivileged } from '../../privileged.ts'
import { Traces } from '../../process/traces.ts'
import { isForeignJob } from './owner.ts'
import type { Request } from './wire.ts'

type Verbs = PrivilegedAt<'full'>

export class Variants {
  readonly #options: PrivilegedOptions
  readonly #made = new Map<Request['device'], Verbs>()
  /** Both have the same directories, and neither knows the other's jobs. So only one may ever have jobs. */
  #withJobs: Verbs | undefined

  constructor(options: PrivilegedOptions) {
    this.#options = options
  }

  /** Calls a verb, which checks its own arguments. */
  async call({ verb, device, args }: Request): Promise<unknown> {
    let verbs = this.#get(device)
    const isNew = verb === 'createNetwork' || verb === 'build'
    const name: unknown = isNew ? Object(args[0]).name : verb === 'destroy' && args[0]
    if (typeof name === 'string' && isForeignJob(this.#options.owner, name))
      throw new PrivilegedError('bad-argument', `job ${name} belongs to another node on this machine`)
    if (isNew || (verb === 'keepReady' && args[0] !== 0)) {
      this.#withJobs ??= verbs
      if (this.#withJobs !== verbs)
        throw new PrivilegedError('bad-argument', 'earlier jobs had another kind of network; restart the node')
    }
    if (verb === 'destroy' || verb === 'sweep') verbs = this.#withJobs ?? verbs
    const action: unknown = Object.hasOwn(verbs, verb) ? Reflect.get(verbs, verb) : undefined
    if (typeof action !== 'function') throw new PrivilegedError('bad-argument', `the monitor has no verb ${verb}`)
    const result: unknown = await action(...args)
    return verb === 'sweep' ? [...(result as string[]), ...(await this.#sweepProcessLevel())] : result
  }

  /** Leaves it to `close` to report a failure. */
  async destroyJobs(): Promise<void> {
    await this.#withJobs?.keepReady(0).catch(() => {})
    await this.#withJobs?.sweep([]).catch(() => {})
  }

  async close(): Promise<void> {
    if (this.#made.size === 0) return
    await this.destroyJobs()
    for (const verbs of this.#made.values()) await verbs.keepReady(0)
    // As at the next start, because a sweep spares the relays that its own instance has opened.
    await createPrivileged(this.#options).sweep([])
  }

  #get(device: Request['device']): Verbs {
    const verbs = this.#made.get(device) ?? createPrivileged({ ...this.#options, ...(device && { device }) })
    this.#made.set(device, verbs)
    return verbs
  }

  /** Root may have used that level before the node was confined. */
  async #sweepProcessLevel(): Promise<string[]> {
    const traces = new Traces(join(this.#options.stateDir, LEVELS.process.stateDir))
    const names = traces.names()
    for (const name of names) await traces.remove(name)
    return names
  }
}
