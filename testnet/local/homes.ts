/**
 * Networks of homes without nodes, for tests that need only the network. Those with real nodes start a `Testnet` with
 * `homes`.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { TestnetError } from './command.ts'
import { type HomesOptions, nextAddress, planHomes } from './homes-plan.ts'
import { createNetwork, namespacesOf, type NetworkPlan, type Place, setConnected, setLine } from './network.ts'
import { changeAddress, type Router, setPower, setReachable } from './router.ts'

/** A host at a home. `address` is its private address, and `router.address` the public one. */
export interface Home extends Place {
  router: number
  line: Router
}

/** A running network of homes without nodes. */
export class Homes {
  /** Hosts at homes, in the order of `HomesOptions.homes`. */
  readonly homes: readonly Home[]
  readonly publicNodes: readonly Place[]
  readonly #plan: NetworkPlan
  readonly #guard: ChildProcess

  private constructor(plan: NetworkPlan, guard: ChildProcess) {
    this.#plan = plan
    this.#guard = guard
    this.homes = plan.places.flatMap((place) => {
      const line = place.router === undefined ? undefined : plan.routers?.[place.router]
      return place.router === undefined || line === undefined ? [] : [{ ...place, router: place.router, line }]
    })
    this.publicNodes = plan.places.filter(({ router }) => router === undefined)
  }

  static async create(options: HomesOptions): Promise<Homes> {
    const plan = planHomes(`${process.pid}x${randomBytes(2).toString('hex')}`, options)
    const homes = new Homes(plan, startGuard(plan))
    try {
      await createNetwork(plan)
      return homes
    } catch (error) {
      await homes.remove()
      throw error
    }
  }

  /** Cuts a host's own cable, or connects it again. */
  async setConnected(place: Place, connected: boolean): Promise<void> {
    await setConnected(
      this.#plan,
      this.#plan.places.findIndex(({ namespace }) => namespace === place.namespace),
      connected
    )
  }

  /** Cuts the line between a home and the internet, or repairs it. */
  async setLine({ router }: Home, connected: boolean): Promise<void> {
    await setLine(this.#plan, router, connected)
  }

  /** Switches a home's router off or on. */
  async setPower({ line }: Home, on: boolean): Promise<void> {
    await setPower(line, on)
  }

  /** Cuts what goes directly between two homes, or lets it pass again. Both reach all others meanwhile. */
  async setDirect({ line }: Home, other: Home, connected: boolean): Promise<void> {
    await setReachable(line, other.line.address, connected)
  }

  /** Gives a home another public address, and returns it. */
  async changeAddress({ line }: Home): Promise<string> {
    await changeAddress(line, nextAddress(line.address))
    return line.address
  }

  /** Ends what runs in the network, and removes it. */
  async remove(): Promise<void> {
    if (this.#guard.exitCode !== null) return
    this.#guard.ref()
    const ended = once(this.#guard, 'exit')
    this.#guard.stdin?.end()
    const [code] = (await ended) as [number | null]
    if (code !== 0)
      throw new TestnetError(
        'ERR_TESTNET_COMMAND',
        `an emulated home network was not removed: see \`ip netns\`, ${this.#plan.id}`
      )
  }
}

/** Makes a network of homes without nodes. `remove` ends it; if this process is killed, it is removed as well. */
export async function createHomes(options: HomesOptions): Promise<Homes> {
  return await Homes.create(options)
}

/**
 * Waits until this process closes its input, or has ended in whatever way, and removes the namespaces with the processes
 * in them.
 */
const GUARD = `cat
for name; do
  test -e "/run/netns/$name" || continue
  for pid in $(ip netns pids "$name"); do kill -9 "$pid"; done
  ip netns del "$name" || failed=1
done 2>/dev/null
exit \${failed:-0}`

function startGuard(plan: NetworkPlan): ChildProcess {
  // In a session of its own, so that Ctrl+C in a terminal does not end it before its work.
  const guard = spawn('sh', ['-c', GUARD, 'guard', ...namespacesOf(plan)], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true
  })
  guard.unref()
  // A child's pipe is a socket, although its type does not say so.
  ;(guard.stdin as Socket | null)?.unref()
  return guard
}
