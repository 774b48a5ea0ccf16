/**
 * A Swarm network of real processes on this machine. Each node has a network namespace of its own, and a bridge
 * connects them. The plan is saved first, so that `down` finds and removes everything from any process, also after a
 * crash.
 */
import { existsSync, globSync, renameSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { answer, type ApiClient, apiClient } from '../../node/app/http/client.ts'
import { socketPath } from '../../node/app/http/socket.ts'
import type { NodeStatus } from '../../node/jobs/node.ts'
import {
  identify,
  isAlive,
  isStopped,
  type ProcessId,
  signalProcess
} from '../../node/machine/privileged/host/process-table.ts'
import { command, TestnetError } from './command.ts'
import { nextAddress } from './homes-plan.ts'
import { createNetwork, destroyNetwork, routerOf, setConnected, setLine, setUplink } from './network.ts'
import { logTail, startNode } from './node-process.ts'
import { type NodePlan, planTestnet, type TestnetOptions } from './plan.ts'
import { waitForProviders } from './providers.ts'
import { inNamespace, killProcess, stopProcess, testnetEnvironment, until } from './process.ts'
import { changeAddress, type Router, setPower, setReachable } from './router.ts'
import { removeState, readState, type TestnetState, writeState } from './state.ts'
import { Watchdog } from './watchdog.ts'
import { holderOf } from '../../node/core/store/holder.ts'

const TESTNET_MAIN = fileURLToPath(new URL('../cli/main.ts', import.meta.url))
const SWEEP_MAIN = fileURLToPath(new URL('sweep-main.ts', import.meta.url))

/** How long nodes may take to start and to find each other. Several start at once, and the machine may be busy. */
const START_MS = 120_000

/** Called for each node that has started. `router` is the one that it is behind. */
export type UpProgress = (step: { node: NodePlan; status: NodeStatus; router: Router | undefined }) => void

/** A testnet. Its nodes are numbered, providers first and then requesters. */
export class Testnet {
  readonly dir: string
  #state: TestnetState
  #watchdog: Watchdog | undefined

  private constructor(dir: string, state: TestnetState) {
    this.dir = dir
    this.#state = state
  }

  /** Opens the testnet of a folder. @throws TestnetError ERR_TESTNET_NONE if there is none */
  static open(dir: string): Testnet {
    const state = readState(dir)
    if (state === undefined)
      throw new TestnetError('ERR_TESTNET_NONE', `no testnet in ${dir}: start one with \`swarm-testnet up\``)
    return new Testnet(dir, state)
  }

  /**
   * Starts a testnet, and resolves when every node answers and is connected. If that fails, everything is removed
   * again.
   * @throws TestnetError ERR_TESTNET_EXISTS if the folder has one already
   */
  static async up(options: TestnetOptions, progress: UpProgress = () => {}): Promise<Testnet> {
    if (process.getuid?.() !== 0)
      throw new TestnetError(
        'ERR_TESTNET_ROOT',
        'a testnet creates network namespaces and needs root: run it with sudo'
      )
    if (readState(options.dir) !== undefined) {
      throw new TestnetError(
        'ERR_TESTNET_EXISTS',
        `a testnet is already running in ${options.dir}: stop it with \`swarm-testnet down --dir ${options.dir}\`, or choose another directory with --dir`
      )
    }
    const testnet = new Testnet(options.dir, { plan: planTestnet(options), processes: {} })
    testnet.#save()
    if (options.isTemporary === true) {
      testnet.#watchdog = new Watchdog()
      testnet.#watchdog.add([process.execPath, TESTNET_MAIN, 'down', '--dir', options.dir])
    }
    try {
      await createNetwork(testnet.#state.plan.network)
      await options.prepare?.(testnet.nodes, testnet.dir)
      testnet.#save()
      await testnet.#startAll(progress)
      return testnet
    } catch (error) {
      await testnet.down()
      throw error
    }
  }

  get id(): string {
    return this.#state.plan.id
  }
  get nodes(): readonly NodePlan[] {
    return this.#state.plan.nodes
  }

  /** Finds a node by name or index. @throws TestnetError ERR_TESTNET_NODE with the names of all nodes */
  node(which: string | number): NodePlan {
    const found = this.nodes.find((node) => node.name === which || node.index === Number(which))
    if (found !== undefined) return found
    throw new TestnetError(
      'ERR_TESTNET_NODE',
      `no node '${which}': the nodes are ${this.nodes.map((node) => node.name).join(', ')}`
    )
  }

  client(node: NodePlan): ApiClient {
    return apiClient(socketPath(node.dataDir))
  }

  running(node: NodePlan): boolean {
    const id = this.#state.processes[node.index]
    return id !== undefined && isAlive(id)
  }

  /** The process of a node that has been started. */
  pid({ index }: NodePlan): number {
    return this.#state.processes[index]?.pid ?? 0
  }

  /**
   * The status that a node reports; undefined if it does not answer. A node that was stopped by SIGSTOP is not even
   * asked.
   */
  async status(node: NodePlan): Promise<NodeStatus | undefined> {
    const id = await this.#processOf(node)
    if (id === undefined || isStopped(this.#withoutMonitor(node) ?? id)) return undefined
    try {
      return (await answer(this.client(node).status.$get())) as NodeStatus
    } catch {
      return undefined
    }
  }

  /** Starts a node, and resolves with its status when it answers. One that runs already is left as it is. */
  async start(node: NodePlan, bootstrap?: string[]): Promise<NodeStatus> {
    if ((await this.#processOf(node)) !== undefined) {
      const status = await this.status(node)
      if (status !== undefined) return status
      throw new TestnetError(
        'ERR_TESTNET_NODE',
        `${node.name} is running but not responding: kill it first with \`swarm-testnet kill ${node.name}\``
      )
    }
    // Whoever has a network file needs no address.
    const isTold = node.env['SWARM_NETWORK_FILE'] === undefined
    const id = startNode(node, isTold ? (bootstrap ?? (await this.#bootstrapFor(node))) : [])
    this.#state.processes[node.index] = id
    this.#save()
    return await until(
      `${node.name} to answer`,
      async () => {
        if (!isAlive(id))
          throw new TestnetError('ERR_TESTNET_START', `${node.name} exited during startup:\n${logTail(node)}`)
        return await this.status(node)
      },
      START_MS
    ).catch((cause: Error) => {
      if (!isAlive(id)) throw cause
      throw new TestnetError('ERR_TESTNET_START', `${cause.message}; last lines of its log:\n${logTail(node)}`, {
        cause
      })
    })
  }

  /** The process of a node, also if a user has started it by hand (`swarm-testnet exec NODE swarm start`). */
  async #processOf(node: NodePlan): Promise<ProcessId | undefined> {
    const known = this.#state.processes[node.index]
    if (known !== undefined && isAlive(known)) return known
    const answered = await answer(this.client(node).status.$get()).catch(() => undefined)
    const found = answered === undefined ? undefined : identify(answered.pid)
    if (found === undefined) return undefined
    this.#state.processes[node.index] = found
    this.#save()
    return found
  }

  /** The process that talks to peers. For a confined node, that is a child of the one that was started. */
  #withoutMonitor({ index, env, dataDir }: NodePlan): ProcessId | undefined {
    const pid = env['SWARM_CONFINE'] === 'true' ? holderOf(dataDir) : undefined
    return pid === undefined ? this.#state.processes[index] : identify(pid)
  }

  async stop(node: NodePlan): Promise<void> {
    const id = await this.#processOf(node)
    if (id !== undefined) await stopProcess(id)
  }

  /** Ends a node with SIGKILL, like a crash. */
  async kill(node: NodePlan): Promise<void> {
    const id = await this.#processOf(node)
    if (id !== undefined) await killProcess(id)
  }

  /** Data folders of a node, one for each identity that it has had, oldest first. */
  dataDirsOf({ dataDir }: NodePlan): string[] {
    const before: string[] = []
    while (existsSync(`${dataDir}.${before.length}`)) before.push(`${dataDir}.${before.length}`)
    return [...before, dataDir]
  }

  /**
   * Gives a stopped node a new identity. Its data folder is renamed and kept, and what its jobs left on the host is
   * removed.
   */
  async replaceNode(node: NodePlan): Promise<void> {
    await sweepNode(node)
    renameSync(node.dataDir, `${node.dataDir}.${this.dataDirsOf(node).length - 1}`)
  }

  /** Sends a signal to a node. SIGSTOP makes it hang, and SIGCONT ends that. */
  signal(node: NodePlan, signal: 'SIGSTOP' | 'SIGCONT' | 'SIGINT'): void {
    const id = signal === 'SIGINT' ? this.#state.processes[node.index] : this.#withoutMonitor(node)
    if (id !== undefined) signalProcess(id, signal)
  }

  /** Makes a node hang, and resolves when it does. */
  async hang(node: NodePlan): Promise<void> {
    const id = this.#withoutMonitor(node)
    if (id === undefined || !signalProcess(id, 'SIGSTOP'))
      throw new TestnetError('ERR_TESTNET_NODE', `${node.name} is not running, so it cannot be suspended`)
    await until(`${node.name} to stop`, () => isStopped(id) || !isAlive(id) || undefined)
  }

  /** Cuts a node off the network, or connects it again. */
  async setConnected(node: NodePlan, connected: boolean): Promise<void> {
    await setConnected(this.#state.plan.network, node.index, connected)
  }

  /** Cuts nodes off from all but each other, or connects them again. */
  async setUplink(nodes: readonly NodePlan[], connected: boolean): Promise<void> {
    const indexes = nodes.map(({ index }) => index)
    await setUplink(this.#state.plan.network, indexes, connected)
  }

  /** The router that a node is behind, if any. */
  routerOf({ index }: NodePlan): Router | undefined {
    const { network } = this.#state.plan
    const place = network.places[index]
    return place === undefined ? undefined : routerOf(network, place)
  }

  /** Cuts the line between a node's home and the internet, or repairs it. @throws TestnetError ERR_TESTNET_NO_ROUTER */
  async setLine(node: NodePlan, connected: boolean): Promise<void> {
    this.#homeOf(node)
    const { network } = this.#state.plan
    await setLine(network, network.places[node.index]?.router ?? 0, connected)
  }

  /** Switches the router of a node's home off or on. @throws TestnetError ERR_TESTNET_NO_ROUTER */
  async setPower(node: NodePlan, on: boolean): Promise<void> {
    await setPower(this.#homeOf(node), on)
  }

  /**
   * Cuts what goes directly between a node's home and another node, or lets it pass again. Both reach all others
   * meanwhile. @throws TestnetError ERR_TESTNET_NO_ROUTER
   */
  async setDirect(node: NodePlan, other: NodePlan, connected: boolean): Promise<void> {
    await setReachable(this.#homeOf(node), this.routerOf(other)?.address ?? other.address, connected)
  }

  /** Gives a node's home another public address, and returns it. @throws TestnetError ERR_TESTNET_NO_ROUTER */
  async changeAddress(node: NodePlan): Promise<string> {
    const router = this.#homeOf(node)
    await changeAddress(router, nextAddress(router.address))
    this.#save()
    return router.address
  }

  #homeOf(node: NodePlan): Router {
    const router = this.routerOf(node)
    if (router !== undefined) return router
    throw new TestnetError(
      'ERR_TESTNET_NO_ROUTER',
      `${node.name} is not behind a router: cut the node itself, or emulate home networks with \`swarm-testnet up --homes 3\``
    )
  }

  /** Ends all nodes in order and removes everything that was made. Can be called again. */
  async down(): Promise<void> {
    if (readState(this.dir) === undefined) return
    await Promise.all(this.nodes.map(async (node) => await this.#processOf(node)))
    for (const node of this.nodes) this.signal(node, 'SIGCONT')
    const endedInOrder = await Promise.all(
      this.nodes.map(async ({ index }) => {
        const id = this.#state.processes[index]
        return id !== undefined && (await stopProcess(id))
      })
    )
    for (const node of this.nodes) if (!endedInOrder[node.index] || hasJobFiles(node)) await sweepNode(node)
    await destroyNetwork(this.#state.plan.network)
    removeState(this.dir, this.#state.plan)
    this.#watchdog?.close()
  }

  /** The nodes that all others join through start first. These are the meeting points, or the first node. */
  async #startAll(progress: UpProgress): Promise<void> {
    const first = this.#meetingPoints.length > 0 ? this.#meetingPoints : this.nodes.slice(0, 1)
    const bootstrap: string[] = []
    for (const node of first) {
      const status = await this.start(node, [...bootstrap])
      bootstrap.push(...status.addrs.slice(0, 1))
      progress({ node, status, router: this.routerOf(node) })
    }
    await Promise.all(
      this.nodes
        .filter((node) => !first.includes(node))
        .map(async (node) => {
          const status = await this.start(node, bootstrap)
          progress({ node, status, router: this.routerOf(node) })
        })
    )
    const areConnected = async (): Promise<true | undefined> => {
      const all = await Promise.all(this.nodes.map(async (node) => await this.status(node)))
      return all.every((status) => status !== undefined && status.connectedPeers > 0) || this.nodes.length === 1
        ? true
        : undefined
    }
    await until('every node to be connected', areConnected, START_MS)
    // Homes are found only once they have relays.
    if (this.#meetingPoints.length > 0)
      await waitForProviders(
        this,
        this.nodes.filter(({ role }) => role === 'requester'),
        START_MS
      )
  }

  get #meetingPoints(): NodePlan[] {
    return this.nodes.filter(({ role }) => role === 'meeting-point')
  }

  /** Addresses to join through: of all other meeting points, or of the first node that answers. */
  async #bootstrapFor(node: NodePlan): Promise<string[]> {
    const isHome = this.#meetingPoints.length > 0
    const found: string[] = []
    for (const other of isHome ? this.#meetingPoints : this.nodes) {
      if (other.index === node.index) continue
      const status = await this.status(other)
      found.push(...(status?.addrs.slice(0, 1) ?? []))
      if (status !== undefined && !isHome) break
    }
    return found
  }

  #save(): void {
    writeState(this.dir, this.#state)
  }
}

/** Whether a node has left records or files of jobs. It removes a job's record last, so without one there is nothing to sweep. */
function hasJobFiles({ dataDir }: NodePlan): boolean {
  return globSync(['host/*/*', 'host/*.json', 'work/*'], { cwd: dataDir }).length > 0
}

/**
 * Removes what a node's jobs left on the host. It runs in the node's network namespace, where their links and
 * tables are.
 */
async function sweepNode(node: NodePlan): Promise<void> {
  const [file, ...args] = inNamespace(node.namespace, [process.execPath, SWEEP_MAIN, node.dataDir])
  await command(file ?? 'nsenter', args, '', testnetEnvironment(node.env))
}
