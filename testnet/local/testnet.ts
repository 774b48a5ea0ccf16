/**
 * A Swarm network of real processes on this machine. Each node has its own network namespace, and a bridge connects
 * them; without privileges, all nodes run on loopback. The plan is saved first, so that `down` can remove everything
 * from any process, even after a crash or a reboot.
 */
import { existsSync, renameSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { responseJson, type ApiClient, anyReleaseClient } from '../../node/app/http/client.ts'
import { socketPath } from '../../node/app/http/socket.ts'
import { shellWord } from '../../node/app/format/text.ts'
import { SUGGESTED_COMMANDS } from '../../node/core/installation.ts'
import type { NodeStatus } from '../../node/jobs/node.ts'
import {
  identifyProcess,
  isAlive,
  isStopped,
  type ProcessId,
  signalProcess
} from '../../node/machine/privileged/host/process-table.ts'
import { TestnetError } from './command.ts'
import { nextAddress } from './homes-plan.ts'
import { canCreateNamespaces, namespaceExists, NAMESPACES_NEED } from './namespaces.ts'
import {
  createNetwork,
  destroyNetwork,
  namespacesOf,
  type NetworkPlan,
  routerOf,
  setConnected,
  setRouterUplink,
  setUplink
} from './network.ts'
import { logTail, startNode } from './node-process.ts'
import { type NodePlan, planTestnet, type TestnetOptions } from './plan.ts'
import { waitForProviders } from './providers.ts'
import { killProcess, START_POLL_MS, stopProcess, until } from './process.ts'
import { changeAddress, type Router, setPower, setReachable } from './router.ts'
import { removeState, readState, type TestnetState, writeState } from './state.ts'
import { hasJobFiles, sweepNode } from './sweep.ts'
import { Watchdog } from './watchdog.ts'
import { holderOf } from '../../node/core/store/holder.ts'

const TESTNET_MAIN = fileURLToPath(new URL('../cli/main.ts', import.meta.url))

/** How long nodes may take to start and to find each other. Several start at once, and the machine may be busy. */
export const START_TIMEOUT_MS = 120_000

/** Called for each node that has started. `router` is its NAT router, if any. */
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

  /**
   * Opens the testnet in a directory.
   * @throws TestnetError ERR_TESTNET_NONE if there is none
   */
  static open(dir: string): Testnet {
    const state = readState(dir)
    if (state === undefined)
      throw new TestnetError(
        'ERR_TESTNET_NONE',
        `no testnet in ${dir}: start one with \`swarm-testnet up\`. If you did, use the same user and --dir as then`
      )
    return new Testnet(dir, state)
  }

  /**
   * Starts a testnet, and resolves when every node responds and is connected. On failure, everything is removed.
   * @throws TestnetError ERR_TESTNET_EXISTS if the directory already has a testnet
   */
  static async up(options: TestnetOptions, progress: UpProgress = () => {}): Promise<Testnet> {
    const plan = planTestnet(options)
    if (plan.network !== undefined && !(await canCreateNamespaces()))
      throw new TestnetError('ERR_TESTNET_ROOT', `this testnet has network namespaces, which need ${NAMESPACES_NEED}`)
    if (readState(options.dir) !== undefined) {
      throw new TestnetError(
        'ERR_TESTNET_EXISTS',
        `there is already a testnet in ${options.dir}: remove it with ${downCommand(options.dir)}, or choose another directory with --dir`
      )
    }
    const testnet = new Testnet(options.dir, { plan, processes: {} })
    testnet.#save()
    if (options.isTemporary === true) {
      testnet.#watchdog = new Watchdog()
      testnet.#watchdog.add([process.execPath, TESTNET_MAIN, 'down', '--dir', options.dir])
    }
    try {
      if (plan.network !== undefined) await createNetwork(plan.network)
      await options.prepare?.(testnet.nodes, testnet.dir)
      testnet.#save()
      await testnet.#startAll(progress)
      return testnet
    } catch (error) {
      // A failed cleanup must not hide the cause.
      await testnet.down().catch(() => {})
      throw error
    }
  }

  get id(): string {
    return this.#state.plan.id
  }
  get nodes(): readonly NodePlan[] {
    return this.#state.plan.nodes
  }
  get isLoopback(): boolean {
    return this.#state.plan.network === undefined
  }

  /** @throws TestnetError ERR_TESTNET_STATE if a reboot has removed the node's network namespace */
  checkNamespace({ namespace }: NodePlan): void {
    if (namespaceExists(namespace)) return
    throw new TestnetError(
      'ERR_TESTNET_STATE',
      `the testnet's network is gone, as after a reboot: remove the rest with ${downCommand(this.dir)}, and start a new one`
    )
  }

  /** @throws TestnetError ERR_TESTNET_LOOPBACK, which names `action`, if the nodes have no namespaces */
  requireNetwork(action = 'a change to the network'): NetworkPlan {
    const { network } = this.#state.plan
    if (network !== undefined) return network
    throw new TestnetError(
      'ERR_TESTNET_LOOPBACK',
      `${action} needs network namespaces, and this testnet runs on loopback; \`kill\`, \`stop\` and \`start\` work here`
    )
  }

  /**
   * Finds a node by name or index.
   * @throws TestnetError ERR_TESTNET_NODE, which lists all nodes
   */
  node(nameOrIndex: string | number): NodePlan {
    const found = this.nodes.find((node) => node.name === nameOrIndex || node.index === Number(nameOrIndex))
    if (found !== undefined) return found
    throw new TestnetError(
      'ERR_TESTNET_NODE',
      `no node '${nameOrIndex}': the nodes are ${this.nodes.map((node) => node.name).join(', ')}`
    )
  }

  client(node: NodePlan): ApiClient {
    // A benchmark can run the nodes of an earlier release.
    return anyReleaseClient(socketPath(node.dataDir))
  }

  running(node: NodePlan): boolean {
    const id = this.#state.processes[node.index]
    return id !== undefined && isAlive(id)
  }

  /** A node's PID, or 0 if it was never started. */
  pid({ index }: NodePlan): number {
    return this.#state.processes[index]?.pid ?? 0
  }

  /**
   * Returns a node's status, or undefined if it does not respond. A node that is suspended with SIGSTOP is not queried.
   */
  async status(node: NodePlan): Promise<NodeStatus | undefined> {
    const id = await this.#processOf(node)
    if (id === undefined || isStopped(this.#peerProcessOf(node) ?? id)) return undefined
    try {
      return (await responseJson(this.client(node).status.$get())) as NodeStatus
    } catch {
      return undefined
    }
  }

  /** Starts a node unless it is already running, and resolves with its status once it responds. */
  async start(node: NodePlan, bootstrap?: string[]): Promise<NodeStatus> {
    if ((await this.#processOf(node)) !== undefined) {
      const status = await this.status(node)
      if (status !== undefined) return status
      throw new TestnetError(
        'ERR_TESTNET_NODE',
        `${node.name} is running but not responding: kill it first with \`swarm-testnet kill ${node.name}\``
      )
    }
    this.checkNamespace(node)
    // A network file lists the bootstrap nodes, so a node that has one needs no bootstrap address.
    const needsBootstrap = node.env['SWARM_NETWORK_FILE'] === undefined
    const id = startNode(node, needsBootstrap ? (bootstrap ?? (await this.#bootstrapFor(node))) : [])
    this.#state.processes[node.index] = id
    this.#save()
    const status = await until(
      `${node.name} to answer`,
      async () => {
        if (!isAlive(id))
          throw new TestnetError('ERR_TESTNET_START', `${node.name} exited during startup:\n${logTail(node)}`)
        return await this.status(node)
      },
      START_TIMEOUT_MS,
      START_POLL_MS
    ).catch((cause: Error) => {
      if (!isAlive(id)) throw cause
      throw new TestnetError('ERR_TESTNET_START', `${cause.message}; last lines of its log:\n${logTail(node)}`, {
        cause
      })
    })
    if (this.#state.plan.sandbox !== undefined) await this.#introduce(node, status)
    return status
  }

  /** A weaker sandbox may serve only its owner, so such providers mark the testnet's other nodes as their own. */
  async #introduce(node: NodePlan, status: NodeStatus): Promise<void> {
    const markAsOwn = async (at: NodePlan, { provider }: NodeStatus, who: string): Promise<void> => {
      if (at.role !== 'provider' || provider.isolation?.sandbox === 'full') return
      await responseJson(this.client(at).people.own[':who'].$put({ param: { who } }))
    }
    for (const other of this.nodes) {
      const otherStatus = other.index === node.index ? undefined : await this.status(other)
      if (otherStatus === undefined) continue
      await markAsOwn(node, status, otherStatus.peer)
      await markAsOwn(other, otherStatus, status.peer).catch(async (error: unknown) => {
        // Churn may have stopped it meanwhile. It is introduced again when it starts.
        if ((await this.status(other)) !== undefined) throw error
      })
    }
  }

  /** Finds a node's process, even if a user started it manually (`swarm-testnet exec NODE swarm start`). */
  async #processOf(node: NodePlan): Promise<ProcessId | undefined> {
    const recorded = this.#state.processes[node.index]
    if (recorded !== undefined && isAlive(recorded)) return recorded
    const reportedStatus = await responseJson(this.client(node).status.$get()).catch(() => undefined)
    const found = reportedStatus === undefined ? undefined : identifyProcess(reportedStatus.pid)
    if (found === undefined) return undefined
    this.#state.processes[node.index] = found
    this.#save()
    return found
  }

  /** The process that talks to peers. For a confined node, this is a child of the monitor process that we started. */
  #peerProcessOf({ index, env, dataDir }: NodePlan): ProcessId | undefined {
    const pid = env['SWARM_CONFINE'] === 'true' ? holderOf(dataDir) : undefined
    return pid === undefined ? this.#state.processes[index] : identifyProcess(pid)
  }

  async stop(node: NodePlan): Promise<void> {
    const id = await this.#processOf(node)
    if (id !== undefined) await stopProcess(id)
  }

  /** Kills a node with SIGKILL, to simulate a crash. */
  async kill(node: NodePlan): Promise<void> {
    const id = await this.#processOf(node)
    if (id !== undefined) await killProcess(id)
  }

  /** Data folders of a node, one for each identity that it has had, oldest first. */
  dataDirsOf({ dataDir }: NodePlan): string[] {
    const earlierDirs: string[] = []
    while (existsSync(`${dataDir}.${earlierDirs.length}`)) earlierDirs.push(`${dataDir}.${earlierDirs.length}`)
    return [...earlierDirs, dataDir]
  }

  /**
   * Gives a stopped node a new identity. Its old data directory is kept under another name, and its jobs' leftovers on
   * the host are removed.
   */
  async replaceNode(node: NodePlan): Promise<void> {
    await sweepNode(node)
    renameSync(node.dataDir, `${node.dataDir}.${this.dataDirsOf(node).length - 1}`)
  }

  /** Sends a signal to a node. SIGSTOP suspends it, and SIGCONT resumes it. */
  signal(node: NodePlan, signal: 'SIGSTOP' | 'SIGCONT' | 'SIGINT'): void {
    const id = signal === 'SIGINT' ? this.#state.processes[node.index] : this.#peerProcessOf(node)
    if (id !== undefined) signalProcess(id, signal)
  }

  /** Suspends a node with SIGSTOP, and resolves once it has stopped. */
  async hang(node: NodePlan): Promise<void> {
    const id = this.#peerProcessOf(node)
    if (id === undefined || !signalProcess(id, 'SIGSTOP'))
      throw new TestnetError('ERR_TESTNET_NODE', `${node.name} is not running, so it cannot be suspended`)
    await until(`${node.name} to stop`, () => isStopped(id) || !isAlive(id) || undefined)
  }

  /** Disconnects or reconnects a node. */
  async setConnected(node: NodePlan, connected: boolean): Promise<void> {
    await setConnected(this.requireNetwork(), node.index, connected)
  }

  /** Partitions a group of nodes from all others, or heals the partition. */
  async setUplink(nodes: readonly NodePlan[], connected: boolean): Promise<void> {
    const indexes = nodes.map(({ index }) => index)
    await setUplink(this.requireNetwork(), indexes, connected)
  }

  /** The router that a node is behind, if any. */
  routerOf({ index }: NodePlan): Router | undefined {
    const { network } = this.#state.plan
    const host = network?.places[index]
    return network && host && routerOf(network, host)
  }

  /**
   * Disconnects or reconnects the internet uplink of a node's home network.
   * @throws TestnetError ERR_TESTNET_NO_ROUTER
   */
  async setHomeUplink(node: NodePlan, connected: boolean): Promise<void> {
    this.#requireRouter(node)
    const network = this.requireNetwork()
    await setRouterUplink(network, network.places[node.index]?.router ?? 0, connected)
  }

  /**
   * Switches a node's home router off or on.
   * @throws TestnetError ERR_TESTNET_NO_ROUTER
   */
  async setPower(node: NodePlan, on: boolean): Promise<void> {
    await setPower(this.#requireRouter(node), on)
  }

  /**
   * Blocks or unblocks direct traffic between a node's home network and another node. Both can still reach all other
   * nodes.
   * @throws TestnetError ERR_TESTNET_NO_ROUTER
   */
  async setDirect(node: NodePlan, other: NodePlan, connected: boolean): Promise<void> {
    await setReachable(this.#requireRouter(node), this.routerOf(other)?.address ?? other.address, connected)
  }

  /**
   * Gives a node's home router a new public address, and returns it.
   * @throws TestnetError ERR_TESTNET_NO_ROUTER
   */
  async changeAddress(node: NodePlan): Promise<string> {
    const router = this.#requireRouter(node)
    await changeAddress(router, nextAddress(router.address))
    this.#save()
    return router.address
  }

  #requireRouter(node: NodePlan): Router {
    const router = this.routerOf(node)
    if (router !== undefined) return router
    throw new TestnetError(
      'ERR_TESTNET_NO_ROUTER',
      `${node.name} is not behind a router: cut the node itself, or emulate home networks with \`swarm-testnet up --homes 3\``
    )
  }

  /**
   * Stops all nodes gracefully and removes everything that was created. Idempotent. If a step fails, the others still
   * run, and the first error is thrown at the end.
   */
  async down(): Promise<void> {
    if (readState(this.dir) === undefined) return
    const { plan } = this.#state
    const errors: unknown[] = []
    const collect = (error: unknown): void => void errors.push(error)
    await Promise.all(this.nodes.map(async (node) => await this.#processOf(node)))
    for (const node of this.nodes) this.signal(node, 'SIGCONT')
    const exitedCleanly = await Promise.all(
      this.nodes.map(async ({ index }) => {
        const id = this.#state.processes[index]
        return id !== undefined && (await stopProcess(id).catch(collect))
      })
    )
    for (const node of this.nodes)
      if (exitedCleanly[node.index] !== true || hasJobFiles(node)) await sweepNode(node).catch(collect)
    if (plan.network !== undefined) await destroyNetwork(plan.network).catch(collect)
    // Without the plan, a later `down` could not find what remains.
    const hasNamespaces = plan.network !== undefined && namespacesOf(plan.network).some(namespaceExists)
    if (!hasNamespaces && !this.nodes.some((node) => this.running(node)))
      await removeState(this.dir, plan).catch(collect)
    else
      collect(
        new TestnetError(
          'ERR_TESTNET_STATE',
          `the testnet is still up: run ${downCommand(this.dir)} as the user who started it`
        )
      )
    this.#watchdog?.close()
    if (errors.length > 0) throw errors[0]
  }

  /** Starts the bootstrap nodes first (or the first node, if there are none), then all others. */
  async #startAll(progress: UpProgress): Promise<void> {
    const startFirst = this.#bootstrapNodes.length > 0 ? this.#bootstrapNodes : this.nodes.slice(0, 1)
    const bootstrap: string[] = []
    for (const node of startFirst) {
      const status = await this.start(node, [...bootstrap])
      bootstrap.push(...status.addrs.slice(0, 1))
      progress({ node, status, router: this.routerOf(node) })
    }
    await Promise.all(
      this.nodes
        .filter((node) => !startFirst.includes(node))
        .map(async (node) => {
          const status = await this.start(node, bootstrap)
          progress({ node, status, router: this.routerOf(node) })
        })
    )
    const areConnected = async (): Promise<true | undefined> => {
      const statuses = await Promise.all(this.nodes.map(async (node) => await this.status(node)))
      return statuses.every((status) => status !== undefined && status.connectedPeers > 0) || this.nodes.length === 1
        ? true
        : undefined
    }
    await until('every node to be connected', areConnected, START_TIMEOUT_MS, START_POLL_MS)
    // Providers behind NAT can be discovered only once they have relays.
    if (this.#bootstrapNodes.length > 0)
      await waitForProviders(
        this,
        this.nodes.filter(({ role }) => role === 'requester'),
        START_TIMEOUT_MS
      )
  }

  get #bootstrapNodes(): NodePlan[] {
    return this.nodes.filter(({ role }) => role === 'meeting-point')
  }

  /**
   * A node's bootstrap addresses: those of all other bootstrap nodes or, if the testnet has none, that of the first
   * node that responds.
   */
  async #bootstrapFor(node: NodePlan): Promise<string[]> {
    const hasBootstrapNodes = this.#bootstrapNodes.length > 0
    const addresses: string[] = []
    for (const other of hasBootstrapNodes ? this.#bootstrapNodes : this.nodes) {
      if (other.index === node.index) continue
      const status = await this.status(other)
      addresses.push(...(status?.addrs.slice(0, 1) ?? []))
      if (status !== undefined && !hasBootstrapNodes) break
    }
    return addresses
  }

  #save(): void {
    writeState(this.dir, this.#state)
  }
}

function downCommand(dir: string): string {
  return `\`${SUGGESTED_COMMANDS.testnet} down --dir ${shellWord(dir)}\``
}
