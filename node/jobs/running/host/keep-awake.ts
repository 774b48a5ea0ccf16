/** Keeps a provider from suspending while it has leases, unless its owner has turned `keepAwake` off. */
import type { Config } from '../../../core/config/index.ts'
import { SleepInhibitor } from '../../../machine/privileged/host/sleep-inhibitor.ts'
import { isConfined } from '../../../machine/privileged/monitor/confined.ts'
import { monitorConnection } from '../../../machine/privileged/monitor/rpc/connection.ts'

type Inhibitor = Pick<SleepInhibitor, 'set'>

/** A confined node cannot reach D-Bus, so its monitor holds the lock. */
const MONITORS_INHIBITOR: Inhibitor = {
  set: async (isHeld) => await monitorConnection().call<string | undefined>('inhibitSleep', isHeld)
}

export class KeepAwake {
  readonly #config: Pick<Config, 'keepAwake'>
  readonly #inhibitor: Inhibitor
  #isHeld = false
  /** Why the latest lock was refused. It outlasts the lease, so that the owner sees it later. */
  #problem: string | undefined

  constructor(
    config: Pick<Config, 'keepAwake'>,
    inhibitor: Inhibitor = isConfined() ? MONITORS_INHIBITOR : new SleepInhibitor()
  ) {
    this.#config = config
    this.#inhibitor = inhibitor
  }

  get warnings(): string[] {
    if (this.#problem === undefined) return []
    return [
      `this machine may suspend during a job, because Swarm got no sleep inhibitor (${this.#problem}); run the node as root, or turn off automatic suspend and run: swarm config set keepAwake false`
    ]
  }

  /** Call it whenever the number of leases changes. Never rejects, since jobs also run without the lock. */
  async update(leaseCount: number): Promise<void> {
    const isHeld = this.#config.keepAwake && leaseCount > 0
    if (isHeld === this.#isHeld) return
    this.#isHeld = isHeld
    const problem = await this.#inhibitor.set(isHeld).catch((error: Error) => error.message)
    if (isHeld) this.#problem = problem
  }
}
