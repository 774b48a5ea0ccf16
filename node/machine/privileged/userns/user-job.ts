/**
 * A job or build on a rootless node. It wraps the `Job` class that nodes with root use, and adds the namespaces and the
 * network that the job runs in.
 */
import { mkdir } from 'node:fs/promises'
import type { Server, Socket } from 'node:net'
import { PrivilegedError } from '../error.ts'
import { type HostNames, writeHosts } from '../hosts.ts'
import { Job, type JobHost } from '../job.ts'
import { isMarkedAsKept, keepWrittenFolders } from '../sandbox/kept-files.ts'
import { HOST_NETWORK, type Names, uidOf } from '../names.ts'
import { bringLinksUp } from '../network/network.ts'
import { startBuild } from '../sandbox/build.ts'
import { SharedNetwork } from '../shared-network/shared-network.ts'
import { removeFiles } from '../teardown.ts'
import type { BuildSpec, ExecSpec, ImageSpec, OpenStream, SandboxProcess, SandboxSpec } from '../verbs.ts'
import { shadowedPathProblem } from './covered.ts'
import { JobNamespaces } from './namespaces.ts'
import { JobProcesses } from './processes.ts'

/** What all such jobs of a node share. */
export interface UserHost extends Omit<JobHost, 'cgroups'> {
  stateDir: string
}

export class UserJob {
  readonly #namespaces = new JobNamespaces()
  readonly processes = new JobProcesses(this.#namespaces.ids)
  readonly names: Names
  readonly #host: UserHost
  /** The job's uid inside its namespace. It is not 0, since mpirun and others refuse to run as root. */
  readonly #uid: number
  #job: Job
  #sharedNetwork: SharedNetwork | undefined
  #isNetworkUsed = false

  constructor(host: UserHost, names: Names) {
    this.#host = host
    this.names = { ...names, namespacePath: HOST_NETWORK, userNamespaces: this.#namespaces }
    this.#uid = uidOf(names.owner, names.name, new Set())
    this.#job = this.#jobIn(HOST_NETWORK)
  }

  /** The wrapped `Job`, for operations that work the same as with root. */
  get job(): Job {
    return this.#job
  }

  /**
   * Creates the outer user namespace and the job's folder. A crash can leave only that folder behind, so no cleanup
   * record is written.
   */
  async open(): Promise<void> {
    await this.#namespaces.makeOuter()
    await mkdir(this.names.folder, { recursive: true, mode: 0o700 })
  }

  async useOwnNetwork(): Promise<void> {
    await this.#namespaces.makeNetwork()
    this.#job = this.#jobIn(this.#namespaces.networkPath)
    this.#job.useNetwork(await bringLinksUp('none', this.#job.names))
  }

  /**
   * Switches the job to the host's network. Internet access uses this too, because only root can link a namespace to
   * the host's network.
   */
  async useSharedNetwork(): Promise<void> {
    if (this.#sharedNetwork !== undefined) return
    const { name, folder } = this.names
    if (this.#isNetworkUsed)
      throw new PrivilegedError(
        'bad-argument',
        `job ${name} uses its network already: connect it to the internet first`
      )
    this.#sharedNetwork = await SharedNetwork.open({
      name,
      folder,
      uid: process.geteuid?.() ?? -1,
      stateDir: this.#host.stateDir
    })
    await this.#job.close()
    this.#job = this.#jobIn(HOST_NETWORK)
  }

  async assignAddresses(cidrs: readonly string[]): Promise<void> {
    this.#isNetworkUsed = true
    await (this.#sharedNetwork?.assignAddresses(cidrs) ?? this.#job.join(cidrs))
  }

  async routeStreams(addresses: readonly string[], open: OpenStream): Promise<void> {
    await (this.#sharedNetwork ?? this.#job).routeStreams(addresses, open)
  }

  async connect(port: number, host: string, from?: string): Promise<Socket> {
    return await (this.#sharedNetwork ?? this.#job.connector()).connect(port, host, from)
  }

  async listen(host: string, port: number): Promise<Server> {
    this.#isNetworkUsed = true
    return await (this.#sharedNetwork ?? this.#job.connector()).listen(host, port)
  }

  async nameHosts(hosts: readonly HostNames[]): Promise<void> {
    writeHosts(this.names, hosts)
    await this.#sharedNetwork?.nameHosts(hosts)
  }

  async createSandbox(spec: SandboxSpec): Promise<SandboxProcess> {
    const problem = shadowedPathProblem(spec.readOnly)
    if (problem !== undefined) throw new PrivilegedError('sandbox-failed', `this sandbox needs ${problem}`)
    this.#isNetworkUsed = true
    const writable = [...(spec.writable ?? []), ...(this.#sharedNetwork?.paths ?? [])]
    return await this.#launch(spec, () => this.#job.createSandbox({ ...this.#withPreload(spec), writable }))
  }

  async build(spec: BuildSpec): Promise<SandboxProcess> {
    return await this.#launch(spec, () => startBuild(this.names, this.#uid, spec, this.processes))
  }

  async exec(spec: ExecSpec): Promise<SandboxProcess> {
    return await this.#job.exec(this.#withPreload(spec))
  }

  async attachWork(): Promise<void> {
    await this.#job.attachWork()
  }

  async attachImage(image: ImageSpec): Promise<void> {
    // On the host's network, a preloaded library gives the job its own localhost. An image's programs may be unable to
    // load it, and would then listen on the host's ports.
    if (this.#sharedNetwork !== undefined)
      throw new PrivilegedError(
        'attach-failed',
        'without root, a provider cannot give an image internet access: leave out --egress, or choose another provider'
      )
    await this.#job.attachImage(image)
  }

  /** Idempotent. @param sparesKept whether the files of a sandbox with `keepsFiles` stay */
  async destroy(sparesKept = false): Promise<void> {
    await Promise.all([this.#job.close(), this.#sharedNetwork?.close()])
    await this.processes.end()
    await this.#job.sandboxEnd()
    this.#namespaces.close()
    if (sparesKept && isMarkedAsKept(this.names.folder)) await keepWrittenFolders(this.names.folder)
    else await removeFiles(this.names, this.#host.records)
  }

  async #launch({ limits }: SandboxSpec | BuildSpec, start: () => Promise<SandboxProcess>): Promise<SandboxProcess> {
    await this.#namespaces.makeInner(this.#uid, limits.pids)
    const firstProcess = await start()
    this.processes.watch(firstProcess.pid, limits.memoryMib)
    return firstProcess
  }

  #withPreload<Spec extends SandboxSpec | ExecSpec>(spec: Spec): Spec {
    return { ...spec, env: this.#sharedNetwork?.environment(spec.env) ?? spec.env }
  }

  #jobIn(namespacePath: string): Job {
    const { owner, name } = this.names
    const record = { version: 0, owner, name, uid: this.#uid, listenPort: 0, device: 'none' } as const
    return new Job({ ...this.#host, cgroups: this.processes }, { ...this.names, namespacePath }, record)
  }
}
