/** A job or build of a node without root: a `Job` like root's, with the namespaces and the network that it runs in. */
import { mkdir } from 'node:fs/promises'
import type { Server, Socket } from 'node:net'
import { PrivilegedError } from '../error.ts'
import { type HostNames, writeHosts } from '../hosts.ts'
import { Job, type JobHost } from '../job.ts'
import { HOST_NETWORK, type Names, uidOf } from '../names.ts'
import { raiseLinks } from '../network/network.ts'
import { startBuild } from '../sandbox/build.ts'
import { SharedNetwork } from '../shared-network/shared-network.ts'
import { removeFiles } from '../teardown.ts'
import type { BuildSpec, ExecSpec, ImageSpec, OpenStream, SandboxProcess, SandboxSpec } from '../verbs.ts'
import { coveredProblem } from './covered.ts'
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
  /** The job's uid as it sees it. It is not 0, since mpirun and others refuse to run as root. */
  readonly #uid: number
  #job: Job
  #shared: SharedNetwork | undefined
  #isNetworkUsed = false

  constructor(host: UserHost, names: Names) {
    this.#host = host
    this.names = { ...names, namespacePath: HOST_NETWORK, userNamespaces: this.#namespaces }
    this.#uid = uidOf(names.owner, names.name, new Set())
    this.#job = this.#jobIn(HOST_NETWORK)
  }

  /** For the verbs that are the same as root's. */
  get job(): Job {
    return this.#job
  }

  /** Its folder is all that a crash can leave, so it needs no record. */
  async open(): Promise<void> {
    await this.#namespaces.makeOuter()
    await mkdir(this.names.folder, { recursive: true, mode: 0o700 })
  }

  async useOwnNetwork(): Promise<void> {
    await this.#namespaces.makeNetwork()
    this.#job = this.#jobIn(this.#namespaces.networkPath)
    this.#job.useNetwork(await raiseLinks('none', this.#job.names))
  }

  /** Also the way to the internet, because only root can link a namespace to the host's network. */
  async useSharedNetwork(): Promise<void> {
    if (this.#shared !== undefined) return
    const { name, folder } = this.names
    if (this.#isNetworkUsed)
      throw new PrivilegedError(
        'bad-argument',
        `job ${name} uses its network already: connect it to the internet first`
      )
    this.#shared = await SharedNetwork.open({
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
    await (this.#shared?.assignAddresses(cidrs) ?? this.#job.join(cidrs))
  }

  async routeStreams(addresses: readonly string[], open: OpenStream): Promise<void> {
    await (this.#shared ?? this.#job).routeStreams(addresses, open)
  }

  async connect(port: number, host: string, from?: string): Promise<Socket> {
    return await (this.#shared ?? this.#job.connector()).connect(port, host, from)
  }

  async listen(host: string, port: number): Promise<Server> {
    this.#isNetworkUsed = true
    return await (this.#shared ?? this.#job.connector()).listen(host, port)
  }

  async nameHosts(hosts: readonly HostNames[]): Promise<void> {
    writeHosts(this.names, hosts)
    await this.#shared?.nameHosts(hosts)
  }

  async createSandbox(spec: SandboxSpec): Promise<SandboxProcess> {
    const problem = coveredProblem(spec.readOnly)
    if (problem !== undefined) throw new PrivilegedError('sandbox-failed', `this sandbox needs ${problem}`)
    this.#isNetworkUsed = true
    const writable = [...(spec.writable ?? []), ...(this.#shared?.paths ?? [])]
    return await this.#launch(spec, () => this.#job.createSandbox({ ...this.#preloaded(spec), writable }))
  }

  async build(spec: BuildSpec): Promise<SandboxProcess> {
    return await this.#launch(spec, () => startBuild(this.names, this.#uid, spec, this.processes))
  }

  async exec(spec: ExecSpec): Promise<SandboxProcess> {
    return await this.#job.exec(this.#preloaded(spec))
  }

  async attachWork(): Promise<void> {
    await this.#job.attachWork()
  }

  async attachImage(image: ImageSpec): Promise<void> {
    // Programs of an image may be unable to load the network's library, and would then listen on the host's ports.
    if (this.#shared !== undefined)
      throw new PrivilegedError(
        'attach-failed',
        'without root, a provider cannot give an image internet access: leave out --egress, or choose another provider'
      )
    await this.#job.attachImage(image)
  }

  /** Idempotent. */
  async destroy(): Promise<void> {
    await Promise.all([this.#job.close(), this.#shared?.close()])
    await this.processes.end()
    await this.#job.sandboxEnd()
    this.#namespaces.close()
    await removeFiles(this.names, this.#host.records)
  }

  async #launch({ limits }: SandboxSpec | BuildSpec, start: () => Promise<SandboxProcess>): Promise<SandboxProcess> {
    await this.#namespaces.makeInner(this.#uid, limits.pids)
    const first = await start()
    this.processes.watch(first.pid, limits.memoryMib)
    return first
  }

  #preloaded<Spec extends SandboxSpec | ExecSpec>(spec: Spec): Spec {
    return { ...spec, env: this.#shared?.environment(spec.env) ?? spec.env }
  }

  #jobIn(namespacePath: string): Job {
    const { owner, name } = this.names
    const record = { version: 0, owner, name, uid: this.#uid, listenPort: 0, device: 'none' } as const
    return new Job({ ...this.#host, cgroups: this.processes }, { ...this.names, namespacePath }, record)
  }
}
