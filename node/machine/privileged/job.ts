/** The resources that this process holds for one job: network, internet link, sandbox and open sockets. */
import { statSync } from 'node:fs'
import type { FileHandle } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { type HostPaths, OpenPaths } from './arguments/host-paths.ts'
import { ATTACHABLE, type Attacher, IMAGE_ROOT, JOB_HOME } from './mounts/attach.ts'
import type { ProcessGroups } from './cgroup.ts'
import { runUnchecked } from './host/command.ts'
import { du } from './host/du.ts'
import { Connector } from './network/connect.ts'
import {
  type EgressLink,
  type EgressUsage,
  egressUsage,
  forbidAddresses,
  openEgress,
  preferMeshAddress
} from './egress/egress.ts'
import { PrivilegedError } from './error.ts'
import { execIn } from './sandbox/exec.ts'
import { InputPipe } from './sandbox/input-pipe.ts'
import { driverManifests, highestFirst, UID_PLACEHOLDER, sharedMounts } from './image.ts'
import { FUSE_SOCKET, raiseReadahead } from './mounts/fuse.ts'
import { type FileGate, type GateEvents, makeGate } from './mounts/gate.ts'
import {
  coveredPythonProblem,
  type LocalMounts,
  type LocalMountsAndLogin,
  localMountsProblem,
  LOGIN,
  withoutWorkLink
} from './mounts/local-paths.ts'
import { markAsKept } from './sandbox/kept-files.ts'
import { JobTunnel } from './network/job-tunnel.ts'
import { nsenterRootArgs, HOST_NETWORK, type Names } from './names.ts'
import { ActivityReader, type JobActivity } from './host/activity.ts'
import { type JobUsage, readTraffic } from './usage.ts'
import type { HostShell } from './network/host-shell.ts'
import type { NetShell } from './network/net-shell.ts'
import { TunnelPaths } from './network/path.ts'
import type { JobRecord, Records } from './record.ts'
import type { Queue } from './queues.ts'
import { writeLibraryCache } from './sandbox/library-cache.ts'
import { createSandbox, type Sandbox } from './sandbox/sandbox.ts'
import type { ExecSpec, ImageSpec, OpenStream, PackagesSpec, SandboxProcess, SandboxSpec, VenvLayer } from './verbs.ts'
import { fillWork, releaseWork } from './sandbox/work-folder.ts'
import { changeUser } from './system-files.ts'
import { isAlive } from './host/process-table.ts'
import { isWithin } from './host/within.ts'
import { until } from './host/wait.ts'

/** How long a killed sandbox gets to end before all other processes of its job are killed too. */
const REAP_MS = 1000

/** What all jobs of a node share. */
export interface JobHost {
  cgroups: ProcessGroups
  /** The helper process that mounts folders into running sandboxes. */
  attacher: Attacher
  hostShell: HostShell
  /** On-disk records of each job's resources, for cleanup after a crash. */
  records: Records
  /** Validates the host paths that callers name. Absent without root. */
  paths?: HostPaths
  /**
   * Internet links are created and removed one at a time, since all jobs share an address range and the nftables table
   * that restricts forwarding.
   */
  egressQueue: Queue
}

/** One job, from network creation to teardown. */
export class Job {
  readonly names: Names
  record: JobRecord
  readonly #host: JobHost
  /** Its link to the internet, if it has one. */
  #egress: EgressLink | undefined
  readonly #inputPipe = new InputPipe()
  readonly #activity = new ActivityReader()
  #sandbox: Sandbox | undefined
  #workOverlay: FileHandle | undefined
  #localMounts: LocalMounts | undefined
  #tunnel: JobTunnel | undefined
  /** Sandbox folders that already have a mount attached. */
  readonly #attached = new Set<string>()
  /**
   * Helper processes that open sockets in the job's network namespace. The last one is active. Earlier ones have
   * exited, but their sockets may still be open.
   */
  readonly #connectors: Connector[] = []

  constructor(host: JobHost, names: Names, record: JobRecord) {
    this.#host = host
    this.names = names
    this.record = record
  }

  /** Whether its network is fully set up, so that none of its devices is left in the node's own namespace. */
  get hasNetwork(): boolean {
    return this.#tunnel !== undefined
  }

  /** Throws `no-network` while the network is being created. */
  get tunnel(): JobTunnel {
    if (this.#tunnel !== undefined) return this.#tunnel
    throw new PrivilegedError('no-network', `the network of job ${this.names.name} is being made`)
  }

  /** Throws `bad-argument` if there is a sandbox. @param hint what the caller did wrong, for the message */
  #checkNoSandbox(hint = ''): void {
    if (this.#sandbox === undefined) return
    throw new PrivilegedError('bad-argument', `job ${this.names.name} has a sandbox already${hint}`)
  }

  /**
   * Takes ownership of a newly created network.
   * @param shell the long-running shell that runs commands inside its namespace
   */
  useNetwork(shell: NetShell): void {
    const paths = new TunnelPaths(this.names, this.record.listenPort, (script) => this.#host.hostShell.nft(script))
    this.#tunnel = new JobTunnel(this.record.device, this.names, paths, shell)
  }

  /** Creates the job's sandbox and returns its first process. */
  async createSandbox(spec: SandboxSpec): Promise<SandboxProcess> {
    this.#checkNoSandbox()
    // Every job's API needs the connector, so start it now, in parallel with the sandbox.
    if (this.names.namespacePath !== HOST_NETWORK) this.connector()
    using openPaths = this.#openPaths()
    this.#sandbox = await createSandbox(
      this.names,
      this.record.uid,
      spec,
      this.#host.cgroups,
      openPaths,
      this.#egress?.host
    )
    if (spec.keepsFiles === true) markAsKept(this.names.folder)
    return this.#sandbox.process
  }

  /** Starts another program in the sandbox. */
  async exec(spec: ExecSpec): Promise<SandboxProcess> {
    const sandbox = this.#requireSandbox()
    if (spec.task === 'serve') this.#host.paths?.checkServed(spec.argv)
    using openPaths = this.#openPaths()
    const output = (file: string): string => (file === 'pipe' || file === 'ignore' ? file : openPaths.log(file))
    const resolvedSpec = { ...spec, stdout: output(spec.stdout) }
    if (spec.stderr !== undefined)
      resolvedSpec.stderr = spec.stderr === spec.stdout ? resolvedSpec.stdout : openPaths.log(spec.stderr)
    return await execIn(this.names, this.record.uid, sandbox, resolvedSpec, this.#host.cgroups, this.#inputPipe)
  }

  /** The shell of this job's network, if the network was never used and can be reused by another job. */
  get unusedShell(): NetShell | undefined {
    if (this.#sandbox !== undefined || this.#egress !== undefined || this.#connectors.length > 0) return undefined
    const shell = this.#tunnel?.unusedShell
    return shell?.isAlive === true ? shell : undefined
  }

  /** Sets the addresses of the job in its mesh. */
  async join(cidrs: readonly string[]): Promise<void> {
    await this.tunnel.join(cidrs)
    await this.#preferMeshAddress()
  }

  async routeStreams(addresses: readonly string[], openStream: OpenStream): Promise<void> {
    await this.tunnel.routeStreams(addresses, openStream, () => this.connector().listen('127.0.0.1', 0))
  }

  /** Connects the job to the internet. Idempotent. */
  async openEgress(): Promise<EgressLink> {
    this.#checkNoSandbox(': connect it to the internet first')
    const { egressQueue, records } = this.#host
    const record = async (): Promise<void> => {
      this.record = await records.write({ ...this.record, egress: true })
    }
    this.#egress ??= await egressQueue.run(() => openEgress(this.names, record))
    await this.#preferMeshAddress()
    return this.#egress
  }

  async forbidAddresses(addresses: readonly string[]): Promise<void> {
    if (this.#egress !== undefined && addresses.length > 0) await forbidAddresses(this.names, addresses)
  }

  async egressUsage(): Promise<EgressUsage> {
    return this.#egress === undefined ? { sentBytes: 0, receivedBytes: 0 } : await egressUsage(this.names)
  }

  /** Makes programs use the job's mesh address for the internet too, once the job has both. */
  async #preferMeshAddress(): Promise<void> {
    const address = this.#tunnel?.meshAddress
    if (this.#egress !== undefined && address !== undefined) await preferMeshAddress(this.names, this.#egress, address)
  }

  /** Mounts a host folder at the sandbox path `inside`, unless that path already has a mount. */
  async attach(hostDir: string, inside: string): Promise<void> {
    if (!ATTACHABLE.includes(inside))
      throw new PrivilegedError('bad-argument', `${JSON.stringify(inside)} is no directory that can be attached to`)
    using openPaths = this.#openPaths()
    const source = openPaths.directory('layer', hostDir)
    if (!source.startsWith('/') || statSync(source, { throwIfNoEntry: false })?.isDirectory() !== true)
      throw new PrivilegedError('bad-argument', `${JSON.stringify(hostDir)} is not the absolute path of a directory`)
    await this.#attachOnce(inside, async ({ init }) => await this.#host.attacher.call('attach', init, source, inside))
  }

  async attachVenv(layer?: VenvLayer, onlyOverlay = false): Promise<void> {
    const { attacher } = this.#host
    const replaced = layer?.replaced ?? []
    if (replaced.some((path) => path.split('/').includes('..')))
      throw new PrivilegedError('bad-argument', 'a replaced path leads out of the venv')
    if (layer !== undefined) await this.attach(layer.path, '/layer')
    await this.#attachOnce('/env', async ({ init, spec: { venv, readOnly } }) => {
      if (venv === undefined) throw new PrivilegedError('bad-argument', `job ${this.names.name} has no venv`)
      const problem = coveredPythonProblem(readOnly)
      if (problem !== undefined) throw new PrivilegedError('attach-failed', problem)
      using openPaths = this.#openPaths()
      const sources = [
        openPaths.directory('venv', venv),
        layer === undefined ? '' : openPaths.directory('layer', layer.path)
      ]
      const args = [this.names.folder, venv, ...sources, replaced, this.record.uid]
      await attacher.call('attach_venv', init, ...args).catch(async (error: unknown) => {
        if (onlyOverlay) throw error
        await attacher.call('attach_linked_venv', init, ...args)
      })
    })
  }

  /** Creates a file gate, which blocks the sandbox's programs when they open certain files. */
  async makeGate(sandbox: Promise<void>, events: GateEvents): Promise<FileGate> {
    const init = sandbox.then(() => this.#requireSandbox().init)
    return await makeGate(init, events, (path) => this.#host.paths?.locate('gate', path) ?? path)
  }

  /** Mounts the job's files at `/work`. Idempotent. */
  async attachWork(): Promise<void> {
    const { attacher } = this.#host
    const exec = (spec: ExecSpec): Promise<SandboxProcess> => this.exec(spec)
    await this.#attachOnce('/work', async ({ init, spec: { workDir } }) => {
      using openPaths = this.#openPaths()
      const sent = openPaths.directory('workDir', workDir)
      this.#workOverlay = await fillWork({ names: this.names, uid: this.record.uid, init, sent, attacher, exec })
    })
  }

  /**
   * Mounts the root filesystem of the job's image. Idempotent. The job's changes to it are stored in the job's own
   * folder. `kept` lists sandbox folders that must not hide the image's files, and `belowWork` the image folders that
   * become lower overlay layers of `/work`.
   */
  async attachImage({ store, layers, files, kept, belowWork = [] }: ImageSpec): Promise<void> {
    this.#requireSandbox()
    if (!this.#attached.has('/work'))
      throw new PrivilegedError('bad-argument', `job ${this.names.name} needs its files before its image`)
    const { uid } = this.record
    await this.#attachOnce(IMAGE_ROOT, async ({ init, spec }) => {
      using openPaths = this.#openPaths()
      const source = openPaths.directory('store', store)
      const uploadedDir = openPaths.directory('workDir', spec.workDir)
      const binds = (spec.binds ?? []).map(({ hostDir, inside }) => ({
        hostDir: openPaths.directory('bind', hostDir),
        inside
      }))
      const texts = { ...driverManifests(spec), ...files }
      const filesWithUid = Object.entries(texts).map(([path, text]) => [
        path,
        text.replaceAll(UID_PLACEHOLDER, String(uid))
      ])
      const imageArgs = [
        highestFirst(layers),
        uid,
        await sharedMounts({ ...spec, binds }, kept),
        Object.fromEntries(filesWithUid)
      ]
      await this.#host.attacher.call(
        'attach_image',
        init,
        this.names.folder,
        source,
        ...imageArgs,
        uploadedDir,
        belowWork
      )
    })
  }

  async attachVolume(hostDir: string, path: string): Promise<void> {
    if (path === '/' || path !== resolve('/', path))
      throw new PrivilegedError('bad-argument', `${JSON.stringify(path)} is not a normalized absolute path`)
    const root = this.#attached.has(IMAGE_ROOT) ? IMAGE_ROOT : '/'
    using openPaths = this.#openPaths()
    const source = openPaths.directory('volume', hostDir)
    const args = [source, root, withoutWorkLink(path, this.#localMounts), this.#hostPaths(), this.record.uid]
    await this.#host.attacher.call('attach_volume', this.#requireSandbox().init, ...args)
  }

  async attachShared(path: string): Promise<void> {
    const { init } = this.#requireSandbox()
    await this.#host.attacher.call('attach_shared', init, this.names.folder, FUSE_SOCKET, path, this.record.uid)
  }

  async attachLocalPaths(mounts: LocalMountsAndLogin): Promise<void> {
    const problem = localMountsProblem(mounts)
    if (problem !== undefined) throw new PrivilegedError('bad-argument', problem)
    const { project, home = '', login } = mounts
    if (login !== undefined && !LOGIN.test(login)) throw new PrivilegedError('bad-argument', 'the login is not valid')
    this.#requireSandbox()
    if (!this.#attached.has('/work'))
      throw new PrivilegedError('bad-argument', `job ${this.names.name} needs its files before its local paths`)
    const root = this.#attached.has(IMAGE_ROOT) ? IMAGE_ROOT : '/'
    await this.#attachOnce(JOB_HOME, async ({ init }) => {
      const args = [root, project, home, this.#hostPaths(), this.record.uid]
      await this.#host.attacher.call('attach_local_paths', init, ...args)
      this.#localMounts = mounts
      if (home !== '') changeUser(this.names, this.record.uid, home, login)
    })
  }

  /** The host's directories that the job's programs see at the same path, such as Python. */
  #hostPaths(): string[] {
    if (this.#attached.has(IMAGE_ROOT)) return []
    const { readOnly, writable = [] } = this.#requireSandbox().spec
    const paths = [...new Set([...readOnly, ...writable])]
    return paths.filter((path) => !paths.some((other) => other !== path && isWithin(path, other)))
  }

  raiseReadahead(): void {
    raiseReadahead(this.#requireSandbox().init.pid)
  }

  /** Adds packages to the system files that the job sees. Idempotent. */
  async attachPackages({ store, layer }: PackagesSpec): Promise<void> {
    await this.#attachOnce('/usr', async ({ init }) => {
      using openPaths = this.#openPaths()
      await this.#host.attacher.call('attach_packages', init, openPaths.directory('store', store), layer)
      const cache = join(this.names.folder, 'etc', 'ld.so.cache')
      await writeLibraryCache(cache, async (spec) => await this.exec(spec))
      await this.#host.attacher.call('attach_library_cache', init, cache)
    })
  }

  /** Runs `attach` at most once for each sandbox folder. */
  async #attachOnce(inside: string, attach: (sandbox: Sandbox) => Promise<void>): Promise<void> {
    const sandbox = this.#requireSandbox()
    if (this.#attached.has(inside)) return
    await attach(sandbox)
    this.#attached.add(inside)
  }

  /** Returns the helper that opens sockets in the job's namespace, starting one if needed. */
  connector(): Connector {
    const last = this.#connectors.at(-1)
    if (last?.isEnded === false) return last
    const connector = new Connector(this.names)
    this.#connectors.push(connector)
    return connector
  }

  /**
   * Disk usage of the job's folder in MiB, from the host's `du`. The files are untrusted, and `du` does not follow
   * symlinks.
   */
  async diskUsageMib(): Promise<number> {
    const nsenterArgs = nsenterRootArgs(this.names)
    const run: typeof runUnchecked = async (argv) =>
      await runUnchecked(nsenterArgs.length === 0 ? argv : ['nsenter', ...nsenterArgs, '--', ...argv])
    return Math.ceil((await du([this.names.folder], 'kib', run)) / 1024)
  }

  /** The job's CPU, memory and network usage. */
  usage(): JobUsage {
    const traffic = this.names.namespacePath !== HOST_NETWORK && this.#sandbox && readTraffic(this.#sandbox.init.pid)
    return { ...this.#host.cgroups.usage(this.names.cgroup), ...traffic }
  }

  async activity(): Promise<JobActivity> {
    const networkPid = this.names.namespacePath === HOST_NETWORK ? undefined : this.#sandbox?.init.pid
    return await this.#activity.read(this.#host.cgroups.pids(this.names.cgroup), networkPid)
  }

  async awaitsInput(): Promise<boolean> {
    return await this.#inputPipe.isAwaited(this.#host.cgroups.pids(this.names.cgroup))
  }

  /** Kills the sandbox, closes all sockets inside, and stops this node's processes in the namespace. */
  async close(): Promise<void> {
    await Promise.all([
      ...this.#connectors.map((connector) => connector.close()),
      this.#tunnel?.close(),
      this.#inputPipe.close(),
      this.#killSandbox()
    ]).finally(() => this.#workOverlay && releaseWork(this.#workOverlay))
  }

  /**
   * Kills the sandbox first, while the parents of its processes are still alive. If all were killed together, the
   * processes would be reparented to the host's init. The sandbox cannot exit until they are reaped, which takes some
   * init systems seconds.
   */
  async #killSandbox(): Promise<void> {
    if (this.#sandbox === undefined) return
    const { process, init } = this.#sandbox
    process.kill('SIGKILL')
    await until(() => !isAlive(init), REAP_MS)
  }

  /** Resolves once the sandbox has ended, if there was one. */
  async sandboxEnd(): Promise<void> {
    await this.#sandbox?.process.exited
  }

  #openPaths(): OpenPaths {
    return new OpenPaths(this.#host.paths)
  }

  #requireSandbox(): Sandbox {
    if (this.#sandbox !== undefined) return this.#sandbox
    throw new PrivilegedError('no-sandbox', `job ${this.names.name} has no sandbox`)
  }
}
