/**
 * Implements the privileged operations ("verbs") of `verbs.ts` without namespaces or cgroups. A job is a process tree
 * that runs with its own uid if the node can switch users, under Landlock if the kernel has it, and always under
 * seccomp.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { PrivilegedAt } from '../abilities.ts'
import { checkCidr, checkHost, checkPort } from '../arguments/check.ts'
import { PrivilegedError } from '../error.ts'
import { MemoryGuard } from '../eviction.ts'
import { gpuProblem } from '../gpu/gpu.ts'
import { isWithin } from '../host/within.ts'
import { checkOwner, type JobName } from '../names.ts'
import { SharedNetwork } from '../shared-network/shared-network.ts'
import { KeyedQueue } from '../queues.ts'
import { processCapabilities } from './capabilities.ts'
import { type ProcessHost, type ProcessOptions, probeProcessHost } from './host.ts'
import { PythonClones } from './clones.ts'
import { ProcessSandbox } from './sandbox.ts'
import { isSpare, Traces } from './traces.ts'

/**
 * How long node startup waits for a venv clone. CLI commands wait only a minute for the node, so a slower clone
 * finishes in the background.
 */
const PREPARE_MS = 40_000

/** Creates the privileged operations of one node. Nothing on the host changes before the first call. */
export function createProcessSandboxes(options: ProcessOptions): PrivilegedAt<'process'> {
  checkOwner(options.owner)
  const sandboxes = new ProcessSandboxes(options)
  const verbs: PrivilegedAt<'process'> = {
    level: 'process',
    capabilities: () => processCapabilities(verbs, sandboxes.host(), sandboxes.traces.scratch, options.stateDir),
    keepReady: (count) => sandboxes.keepReady(count),
    prepareVenv: (path) => sandboxes.prepareVenv(path),

    createNetwork: ({ name }) => sandboxes.createNetwork(name),
    async assignAddresses(name, cidrs) {
      cidrs.forEach(checkCidr)
      await sandboxes.network(name).assignAddresses(cidrs)
    },
    routeStreams: async (name, addresses, open) => await sandboxes.network(name).routeStreams(addresses, open),
    nameHosts: async (name, hosts) => await sandboxes.network(name).nameHosts(hosts),
    async connect(name, port, host = '127.0.0.1', from) {
      checkPort(port)
      checkHost(host)
      return await sandboxes.network(name).connect(port, host, from)
    },
    async listen(name, host, port) {
      checkPort(port)
      checkHost(host)
      return await sandboxes.network(name).listen(host, port)
    },

    prepareGpu: gpuProblem,
    powerProblem: async () => 'a power limit needs the full sandbox',
    sandboxRoot: (name) => sandboxes.traces.rootOf(name),
    createSandbox: (spec) => sandboxes.enqueue(spec.name, (sandbox) => sandbox.create(spec)),
    exec: async (name, spec) => await sandboxes.get(name).exec(spec),
    attach: (name, hostDir, inside) => sandboxes.enqueue(name, (sandbox) => sandbox.attach(hostDir, inside)),
    attachVenv: (name, ...rest) => sandboxes.enqueue(name, (sandbox) => sandbox.attachVenv(...rest)),
    attachWork: (name) => sandboxes.enqueue(name, (sandbox) => sandbox.attachWork()),
    refreshBind: (name, inside) => sandboxes.enqueue(name, ({ layout }) => layout.refresh(inside.slice(1))),
    build: (spec) => sandboxes.add(spec.name, (sandbox) => sandbox.build(spec)),
    movedFolders: (parentDir) => sandboxes.movedFolders(parentDir),

    oomKills: async (name) => sandboxes.get(name).supervisor.oomKills,
    guardMemory: (name, reservation) => sandboxes.guard.watch(name, name, reservation),
    usage: async (name) => await sandboxes.get(name).usage(),
    activity: async (name) => await sandboxes.get(name).supervisor.activity(),
    awaitsInput: async (name) => await sandboxes.get(name).supervisor.awaitsInput(),
    diskUsageMib: async (name) => await sandboxes.get(name).layout.diskUsageMib(),
    destroy: (name) => sandboxes.destroy(name),
    sweep: (keep) => sandboxes.sweep(keep)
  }
  return verbs
}

class ProcessSandboxes {
  /** On-disk records of the sandboxes' resources, for cleanup after a crash. */
  readonly traces: Traces
  readonly guard = new MemoryGuard({
    usedMib: (name) => this.#sandboxes.get(name)?.recentMemoryMib() ?? 0,
    killLargest: (name) => this.#sandboxes.get(name)?.killLargest()
  })
  readonly #options: ProcessOptions
  readonly #pythons: PythonClones
  readonly #sandboxes = new Map<JobName, ProcessSandbox>()
  readonly #queues = new KeyedQueue()
  #host: ProcessHost | undefined
  #keepsClones = false

  constructor(options: ProcessOptions) {
    this.#options = options
    this.traces = new Traces(options.stateDir)
    this.#pythons = new PythonClones(this.traces)
  }

  async host(): Promise<ProcessHost> {
    this.#host ??= await probeProcessHost(this.#options)
    return this.#host
  }

  get(name: JobName): ProcessSandbox {
    return this.#sandboxes.get(name) ?? throwNoNetwork(name)
  }

  network(name: JobName): SharedNetwork {
    return this.get(name).network ?? throwNoNetwork(name)
  }

  enqueue<T>(name: JobName, work: (sandbox: ProcessSandbox) => Promise<T>): Promise<T> {
    return this.#queues.run(name, async () => await work(this.get(name)).catch(rethrowAsPrivilegedError))
  }

  /** Like `enqueue`, but creates the sandbox's folder first, and removes it if `work` fails. */
  add<T>(name: JobName, work: (sandbox: ProcessSandbox) => Promise<T>): Promise<T> {
    return this.#queues.run(name, async () => {
      const shared = { ...(await this.host()), traces: this.traces, pythons: this.#pythons }
      try {
        if (!this.#sandboxes.has(name)) this.#sandboxes.set(name, new ProcessSandbox(shared, name))
        return await work(this.get(name))
      } catch (error) {
        await this.#remove(name)
        return rethrowAsPrivilegedError(error)
      }
    })
  }

  async createNetwork(name: JobName): Promise<void> {
    await this.add(name, async (sandbox) => {
      const folder = sandbox.layout.root
      const uid = sandbox.layout.uid ?? process.getuid?.() ?? 0
      sandbox.network ??= await SharedNetwork.open({ name, folder, uid, stateDir: this.#options.stateDir })
    })
  }

  movedFolders(parentDir: string): string[] {
    return [...this.#sandboxes.values()].flatMap(({ layout }) =>
      layout.borrowed !== undefined && isWithin(layout.borrowed, parentDir) ? [layout.path('build')] : []
    )
  }

  async keepReady(count: number): Promise<void> {
    this.#keepsClones = count > 0
    await this.#dropClonesIfUnused()
  }

  async prepareVenv(path: string): Promise<void> {
    const { uids, python } = await this.host()
    if (uids === undefined) return
    this.#keepsClones = true
    await Promise.race([this.#pythons.find(python, path), delay(PREPARE_MS, undefined, { ref: false })])
  }

  async destroy(name: JobName): Promise<void> {
    this.guard.forget(name)
    this.#sandboxes.get(name)?.abort()
    await this.#queues.run(name, () => this.#remove(name))
    await this.#dropClonesIfUnused()
  }

  async sweep(keep: readonly JobName[]): Promise<JobName[]> {
    const names = this.traces.names().filter((name) => !keep.includes(name) && !this.#pythons.names.has(name))
    const results = await Promise.allSettled(
      names.map((name) =>
        !this.#sandboxes.has(name) && this.traces.hasKeptFiles(name) ? this.traces.keepFiles(name) : this.destroy(name)
      )
    )
    for (const result of results) if (result.status === 'rejected') throw result.reason
    return names.filter((name) => !isSpare(name))
  }

  async #remove(name: JobName): Promise<void> {
    const sandbox = this.#sandboxes.get(name)
    this.#sandboxes.delete(name)
    try {
      await sandbox?.close()
    } finally {
      await this.traces.remove(name)
    }
  }

  async #dropClonesIfUnused(): Promise<void> {
    if (!this.#keepsClones && this.#sandboxes.size === 0) await this.#pythons.clear()
  }
}

function throwNoNetwork(name: JobName): never {
  throw new PrivilegedError('no-network', `job ${name} has no network here: it was not made, or is destroyed`)
}

function rethrowAsPrivilegedError(error: unknown): never {
  throw error instanceof PrivilegedError
    ? error
    : new PrivilegedError('sandbox-failed', (error as Error).message, error)
}
