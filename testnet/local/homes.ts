/**
 * Emulated home networks without Swarm nodes, for tests that need only the network. Tests that need real nodes start a
 * `Testnet` with the `homes` option.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { TestnetError } from './command.ts'
import { type HomesOptions, nextAddress, planHomes } from './homes-plan.ts'
import {
  createNetwork,
  namespacesOf,
  type NetworkPlan,
  type NetworkHost,
  setConnected,
  setRouterUplink
} from './network.ts'
import { changeAddress, type Router, setPower, setReachable } from './router.ts'

/** A host in a home network. `address` is its private address, and `line.address` is the public one. */
export interface Home extends NetworkHost {
  /** The index of the home's router. */
  router: number
  /** The home's router, which holds its internet uplink. */
  line: Router
}

/** A running set of emulated home networks, without Swarm nodes. */
export class Homes {
  /** The hosts behind NAT, in the order of `HomesOptions.homes`. */
  readonly homes: readonly Home[]
  readonly publicNodes: readonly NetworkHost[]
  readonly #plan: NetworkPlan
  readonly #cleanupProcess: ChildProcess

  private constructor(plan: NetworkPlan, cleanupProcess: ChildProcess) {
    this.#plan = plan
    this.#cleanupProcess = cleanupProcess
    this.homes = plan.places.flatMap((place) => {
      const line = place.router === undefined ? undefined : plan.routers?.[place.router]
      return place.router === undefined || line === undefined ? [] : [{ ...place, router: place.router, line }]
    })
    this.publicNodes = plan.places.filter(({ router }) => router === undefined)
  }

  static async create(options: HomesOptions): Promise<Homes> {
    const plan = planHomes(`${process.pid}x${randomBytes(2).toString('hex')}`, options)
    const homes = new Homes(plan, startCleanupProcess(plan))
    try {
      await createNetwork(plan)
      return homes
    } catch (error) {
      await homes.remove()
      throw error
    }
  }

  /** Disconnects or reconnects a single host. */
  async setConnected(place: NetworkHost, connected: boolean): Promise<void> {
    await setConnected(
      this.#plan,
      this.#plan.places.findIndex(({ namespace }) => namespace === place.namespace),
      connected
    )
  }

  /** Disconnects or reconnects a home's internet uplink. */
  async setLine({ router }: Home, connected: boolean): Promise<void> {
    await setRouterUplink(this.#plan, router, connected)
  }

  /** Switches a home's router off or on. */
  async setPower({ line }: Home, on: boolean): Promise<void> {
    await setPower(line, on)
  }

  /** Blocks or unblocks direct traffic between two homes. Both can still reach all other hosts. */
  async setDirect({ line }: Home, other: Home, connected: boolean): Promise<void> {
    await setReachable(line, other.line.address, connected)
  }

  /** Gives a home a new public address, and returns it. */
  async changeAddress({ line }: Home): Promise<string> {
    await changeAddress(line, nextAddress(line.address))
    return line.address
  }

  /** Kills all processes in the network, and removes it. */
  async remove(): Promise<void> {
    if (this.#cleanupProcess.exitCode !== null) return
    this.#cleanupProcess.ref()
    const ended = once(this.#cleanupProcess, 'exit')
    this.#cleanupProcess.stdin?.end()
    const [code] = (await ended) as [number | null]
    if (code !== 0)
      throw new TestnetError(
        'ERR_TESTNET_COMMAND',
        `an emulated home network was not removed: see \`ip netns\`, ${this.#plan.id}`
      )
  }
}

/**
 * Creates emulated home networks without Swarm nodes. They are removed by `remove`, or automatically if this process
 * dies.
 */
export async function createHomes(options: HomesOptions): Promise<Homes> {
  return await Homes.create(options)
}

/**
 * A cleanup script. It waits until its stdin closes, which also happens if this process dies, then kills the processes
 * in the namespaces and deletes them.
 */
const CLEANUP_SCRIPT = `cat
for name; do
  test -e "/run/netns/$name" || continue
  for pid in $(ip netns pids "$name"); do kill -9 "$pid"; done
  ip netns del "$name" || failed=1
done 2>/dev/null
exit \${failed:-0}`

function startCleanupProcess(plan: NetworkPlan): ChildProcess {
  // Run it in its own session, so that Ctrl+C in a terminal does not kill it before it has cleaned up.
  const cleanupProcess = spawn('sh', ['-c', CLEANUP_SCRIPT, 'guard', ...namespacesOf(plan)], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true
  })
  cleanupProcess.unref()
  // A child's pipe is a socket, although it is not typed as one.
  ;(cleanupProcess.stdin as Socket | null)?.unref()
  return cleanupProcess
}
