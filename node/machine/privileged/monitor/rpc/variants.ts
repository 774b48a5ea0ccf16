/**
 * Dispatches a node's privileged operations ("verbs") to one of two variants of the full sandbox: with or without
 * WireGuard.
 */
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

export class SandboxVariants {
  readonly #options: PrivilegedOptions
  readonly #instances = new Map<Request['device'], Verbs>()
  /** The variants share their directories, and neither knows the other's jobs. So only one may ever have jobs. */
  #activeVariant: Verbs | undefined

  constructor(options: PrivilegedOptions) {
    this.#options = options
  }

  /** Calls a verb, which checks its own arguments. */
  async call({ verb, device, args }: Request): Promise<unknown> {
    let verbs = this.#variantFor(device)
    const createsJob = verb === 'createNetwork' || verb === 'build'
    const name: unknown = createsJob ? Object(args[0]).name : verb === 'destroy' && args[0]
    if (typeof name === 'string' && isForeignJob(this.#options.owner, name))
      throw new PrivilegedError('bad-argument', `job ${name} belongs to another node on this machine`)
    if (createsJob || (verb === 'keepReady' && args[0] !== 0)) {
      this.#activeVariant ??= verbs
      if (this.#activeVariant !== verbs)
        throw new PrivilegedError('bad-argument', 'earlier jobs had another kind of network; restart the node')
    }
    if (verb === 'destroy' || verb === 'sweep') verbs = this.#activeVariant ?? verbs
    const action: unknown = Object.hasOwn(verbs, verb) ? Reflect.get(verbs, verb) : undefined
    if (typeof action !== 'function') throw new PrivilegedError('bad-argument', `the monitor has no verb ${verb}`)
    const result: unknown = await action(...args)
    return verb === 'sweep' ? [...(result as string[]), ...(await this.#sweepProcessLevel())] : result
  }

  /** Ignores failures, which `close` reports. */
  async destroyJobs(): Promise<void> {
    await this.#activeVariant?.keepReady(0).catch(() => {})
    await this.#activeVariant?.sweep([]).catch(() => {})
  }

  async close(): Promise<void> {
    if (this.#instances.size === 0) return
    await this.destroyJobs()
    for (const verbs of this.#instances.values()) await verbs.keepReady(0)
    // Sweep with a fresh instance, because a sweep spares the relays that its own instance has opened.
    await createPrivileged(this.#options).sweep([])
  }

  #variantFor(device: Request['device']): Verbs {
    const verbs = this.#instances.get(device) ?? createPrivileged({ ...this.#options, ...(device && { device }) })
    this.#instances.set(device, verbs)
    return verbs
  }

  /** Cleans up after the `process` sandbox level, which root may have used before the node was confined. */
  async #sweepProcessLevel(): Promise<string[]> {
    const traces = new Traces(join(this.#options.stateDir, LEVELS.process.stateDir))
    const names = traces.names()
    for (const name of names) await traces.remove(name)
    return names
  }
}
