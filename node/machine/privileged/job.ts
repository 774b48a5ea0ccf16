/** What this process holds of one job that it made: network, connection to the internet, sandbox and open sockets. */
import { statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { type HostPaths, OpenPaths } from './arguments/host-paths.ts'
import { ATTACHABLE, type Attacher, IMAGE_ROOT } from './mounts/attach.ts'
import type { ProcessGroups } from './cgroup.ts'
import { runAny } from './host/command.ts'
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
import { driverTexts, highestFirst, OWN_ID, sharedPlaces } from './image.ts'
import { type FileGate, type GateEvents, makeGate } from './mounts/gate.ts'
import { JobTunnel } from './network/job-tunnel.ts'
import { asRoot, HOST_NETWORK, type Names } from './names.ts'
import { type JobUsage, readTraffic } from './usage.ts'
import type { HostShell } from './network/host-shell.ts'
import type { NetShell } from './network/net-shell.ts'
import { Paths } from './network/path.ts'
import type { JobRecord, Records } from './record.ts'
import type { Queue } from './queues.ts'
import { writeLibraryCache } from './sandbox/library-cache.ts'
import { createSandbox, type Sandbox } from './sandbox/sandbox.ts'
import type { ExecSpec, ImageSpec, OpenStream, PackagesSpec, SandboxProcess, SandboxSpec, VenvLayer } from './verbs.ts'
import { fillWork } from './sandbox/work-folder.ts'
import { isAlive } from './host/process-table.ts'
import { until } from './host/wait.ts'

/** How long a killed sandbox gets to end before all other processes of its job are killed too. */
const REAP_MS = 1000

/** What all jobs of a node share. */
export interface JobHost {
  cgroups: ProcessGroups
  attacher: Attacher
  hostShell: HostShell
  records: Records
  /** Absent without root. */
  paths?: HostPaths
  /** Links to the internet are made and removed one at a time, since all jobs share addresses and the guard table. */
  egressQueue: Queue
}

/** One job, from the making of its network to its teardown. */
export class Job {
  readonly names: Names
  record: JobRecord
  readonly #host: JobHost
  /** Its link to the internet, if it has one. */
  #egress: EgressLink | undefined
  #sandbox: Sandbox | undefined
  #tunnel: JobTunnel | undefined
  /** Folders of the sandbox to which something is attached. */
  readonly #attached = new Set<string>()
  /** The last one is in use. Earlier ones have ended, but sockets that they handed over can still be open. */
  readonly #connectors: Connector[] = []

  constructor(host: JobHost, names: Names, record: JobRecord) {
    this.#host = host
    this.names = names
    this.record = record
  }

  /** Whether its network is complete, so that no device of it is left in the node's own namespace. */
  get hasNetwork(): boolean {
    return this.#tunnel !== undefined
  }

  /** Throws `no-network` while the network is being made. */
  get tunnel(): JobTunnel {
    if (this.#tunnel !== undefined) return this.#tunnel
    throw new PrivilegedError('no-network', `the network of job ${this.names.name} is being made`)
  }

  /** Throws `bad-argument` if there is a sandbox. @param hint what the caller did wrong, for the message */
  #checkNoSandbox(hint = ''): void {
    if (this.#sandbox === undefined) return
    throw new PrivilegedError('bad-argument', `job ${this.names.name} has a sandbox already${hint}`)
  }

  /** Takes over a network that has just been made. @param shell the shell inside its namespace */
  useNetwork(shell: NetShell): void {
    const paths = new Paths(this.names, this.record.listenPort, (script) => this.#host.hostShell.nft(script))
    this.#tunnel = new JobTunnel(this.record.device, this.names, paths, shell)
  }

  /** Makes the job's sandbox and returns its first program. */
  async createSandbox(spec: SandboxSpec): Promise<SandboxProcess> {
    this.#checkNoSandbox()
    // Every job's API needs the helper, whose start would otherwise come after that of the sandbox.
    if (this.names.namespacePath !== HOST_NETWORK) this.connector()
    using open = this.#openPaths()
    this.#sandbox = await createSandbox(this.names, this.record.uid, spec, this.#host.cgroups, open, this.#egress?.host)
    return this.#sandbox.process
  }

  /** Starts another program in the sandbox. */
  async exec(spec: ExecSpec): Promise<SandboxProcess> {
    const sandbox = this.#requireSandbox()
    if (spec.task === 'serve') this.#host.paths?.checkServed(spec.argv)
    using open = this.#openPaths()
    const output = (file: string): string => (file === 'pipe' || file === 'ignore' ? file : open.log(file))
    const opened = { ...spec, stdout: output(spec.stdout) }
    if (spec.stderr !== undefined) opened.stderr = spec.stderr === spec.stdout ? opened.stdout : open.log(spec.stderr)
    return await execIn(this.names, this.record.uid, sandbox, opened, this.#host.cgroups)
  }

  /** The shell of a network that this job took and never used, so that another job can have it. */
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

  async routeStreams(addresses: readonly string[], open: OpenStream): Promise<void> {
    await this.tunnel.routeStreams(addresses, open, () => this.connector().listen('127.0.0.1', 0))
  }

  /** Connects the job to the internet, unless it is. */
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

  /** Mounts a host folder in the sandbox, unless something is attached to `inside` already. */
  async attach(hostDir: string, inside: string): Promise<void> {
    if (!ATTACHABLE.includes(inside))
      throw new PrivilegedError('bad-argument', `${JSON.stringify(inside)} is no directory that can be attached to`)
    using open = this.#openPaths()
    const source = open.directory('layer', hostDir)
    if (!source.startsWith('/') || statSync(source, { throwIfNoEntry: false })?.isDirectory() !== true)
      throw new PrivilegedError('bad-argument', `${JSON.stringify(hostDir)} is not the absolute path of a directory`)
    await this.#once(inside, async ({ init }) => await this.#host.attacher.call('attach', init, source, inside))
  }

  async attachVenv(layer?: VenvLayer, onlyOverlay = false): Promise<void> {
    const { attacher } = this.#host
    const replaced = layer?.replaced ?? []
    if (replaced.some((path) => path.split('/').includes('..')))
      throw new PrivilegedError('bad-argument', 'a replaced path leads out of the venv')
    if (layer !== undefined) await this.attach(layer.path, '/layer')
    await this.#once('/env', async ({ init, spec: { venv } }) => {
      if (venv === undefined) throw new PrivilegedError('bad-argument', `job ${this.names.name} has no venv`)
      using open = this.#openPaths()
      const sources = [open.directory('venv', venv), layer === undefined ? '' : open.directory('layer', layer.path)]
      const args = [this.names.folder, venv, ...sources, replaced, this.record.uid]
      await attacher.call('attach_venv', init, ...args).catch(async (error: unknown) => {
        if (onlyOverlay) throw error
        await attacher.call('attach_linked_venv', init, ...args)
      })
    })
  }

  /** Makes what holds programs of the sandbox when they open certain files. */
  async makeGate(sandbox: Promise<void>, events: GateEvents): Promise<FileGate> {
    const init = sandbox.then(() => this.#requireSandbox().init)
    return await makeGate(init, events, (path) => this.#host.paths?.locate('gate', path) ?? path)
  }

  /** Gives the job its files at `/work`, once. */
  async attachWork(): Promise<void> {
    const { attacher } = this.#host
    const exec = (spec: ExecSpec): Promise<SandboxProcess> => this.exec(spec)
    await this.#once('/work', async ({ init, spec: { workDir } }) => {
      using open = this.#openPaths()
      const sent = open.directory('workDir', workDir)
      await fillWork({ names: this.names, uid: this.record.uid, init, sent, attacher, exec })
    })
  }

  /** Gives the job the root folder of its image, once. What the job changes in it lies in the job's own folder. */
  async attachImage({ store, layers, files, kept, belowWork = [] }: ImageSpec): Promise<void> {
    this.#requireSandbox()
    if (!this.#attached.has('/work'))
      throw new PrivilegedError('bad-argument', `job ${this.names.name} needs its files before its image`)
    const { uid } = this.record
    await this.#once(IMAGE_ROOT, async ({ init, spec }) => {
      using open = this.#openPaths()
      const source = open.directory('store', store)
      const sent = open.directory('workDir', spec.workDir)
      const binds = (spec.binds ?? []).map(({ hostDir, inside }) => ({
        hostDir: open.directory('bind', hostDir),
        inside
      }))
      const texts = { ...driverTexts(spec), ...files }
      const named = Object.entries(texts).map(([path, text]) => [path, text.replaceAll(OWN_ID, String(uid))])
      const rest = [highestFirst(layers), uid, await sharedPlaces({ ...spec, binds }, kept), Object.fromEntries(named)]
      await this.#host.attacher.call('attach_image', init, this.names.folder, source, ...rest, sent, belowWork)
    })
  }

  async attachVolume(hostDir: string, path: string): Promise<void> {
    if (path === '/' || path !== resolve('/', path))
      throw new PrivilegedError('bad-argument', `${JSON.stringify(path)} is not a normalized absolute path`)
    const root = this.#attached.has(IMAGE_ROOT) ? IMAGE_ROOT : '/'
    using open = this.#openPaths()
    const source = open.directory('volume', hostDir)
    await this.#host.attacher.call('attach_volume', this.#requireSandbox().init, source, root, path, this.record.uid)
  }

  /** Adds packages to the system files that the job sees, once. */
  async attachPackages({ store, layer }: PackagesSpec): Promise<void> {
    await this.#once('/usr', async ({ init }) => {
      using open = this.#openPaths()
      await this.#host.attacher.call('attach_packages', init, open.directory('store', store), layer)
      const cache = join(this.names.folder, 'etc', 'ld.so.cache')
      await writeLibraryCache(cache, async (spec) => await this.exec(spec))
      await this.#host.attacher.call('attach_library_cache', init, cache)
    })
  }

  /** Attaches something to a folder of the sandbox, unless that was done before. */
  async #once(inside: string, attach: (sandbox: Sandbox) => Promise<void>): Promise<void> {
    const sandbox = this.#requireSandbox()
    if (this.#attached.has(inside)) return
    await attach(sandbox)
    this.#attached.add(inside)
  }

  /** What opens sockets in the job's namespace. */
  connector(): Connector {
    const last = this.#connectors.at(-1)
    if (last?.isEnded === false) return last
    const connector = new Connector(this.names)
    this.#connectors.push(connector)
    return connector
  }

  /**
   * MiB that the job's folder takes, according to the host's own `du`. The files are a stranger's, and `du` follows no
   * links.
   */
  async diskUsageMib(): Promise<number> {
    const du: [string, ...string[]] = ['du', '-skx', '--', this.names.folder]
    const user = asRoot(this.names)
    const { stdout } = await runAny(user.length === 0 ? du : ['nsenter', ...user, '--', ...du])
    return Math.ceil(Number(/^[0-9]+/.exec(stdout)?.[0] ?? 0) / 1024)
  }

  /** What the job takes of the cores, the memory and the network. */
  usage(): JobUsage {
    const traffic = this.names.namespacePath !== HOST_NETWORK && this.#sandbox && readTraffic(this.#sandbox.init.pid)
    return { ...this.#host.cgroups.usage(this.names.cgroup), ...traffic }
  }

  /** Kills the sandbox, closes all sockets inside, and ends the processes that this node has in the namespace. */
  async close(): Promise<void> {
    await Promise.all([
      ...this.#connectors.map((connector) => connector.close()),
      this.#tunnel?.close(),
      this.#killSandbox()
    ])
  }

  /**
   * The parents of its programs have to outlive them. Killed together, the programs would go to the host's init, and the
   * sandbox could not end before that has reaped them, which some take seconds for.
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
