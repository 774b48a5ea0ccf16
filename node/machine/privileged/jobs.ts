/** The jobs of one node on this host, from the making of their networks to the teardown. */
import { HostPaths } from './arguments/host-paths.ts'
import type { Policy } from './arguments/policy.ts'
import type { Smi } from './gpu/power.ts'
import { Attacher } from './mounts/attach.ts'
import { type Cgroups, ownCgroups } from './cgroup.ts'
import { closeEgress } from './egress/egress.ts'
import { PrivilegedError } from './error.ts'
import { Job, type JobHost } from './job.ts'
import { type JobName, type Names, namesOf, uidOf } from './names.ts'
import { type DeviceKind, hasKernelWireguard } from './network/device.ts'
import { HostShell } from './network/host-shell.ts'
import { assignNetwork, buildNetwork, clearNetwork } from './network/network.ts'
import { ReadyNetworks } from './network/ready.ts'
import { type JobRecord, Records } from './record.ts'
import { emptyTrash } from './host/remove-folder.ts'
import { startBuild } from './sandbox/build.ts'
import { findJobs, killOrphanedTools, removeFiles, teardown, trashOf } from './teardown.ts'
import { Queue, KeyedQueue } from './queues.ts'
import type { BuildSpec, NetworkSpec, SandboxProcess } from './verbs.ts'

/** Options of `createPrivileged`. */
export interface PrivilegedOptions {
  /** A short hash of the node id, 1-16 lower-case letters or digits. Every name on the host contains it. */
  owner: string
  /** A folder of this node's own for records and the folders of jobs. Made with mode 0700 if it is missing. */
  stateDir: string
  /** Limits the paths and ports of the full sandbox. Only root's own trials and tests have none. */
  policy?: Policy
  /** What makes WireGuard devices. By default the kernel if it can, and wireguard-go otherwise. */
  device?: DeviceKind
  /** Runs `nvidia-smi` to change power limits; for tests. */
  smi?: Smi
  /** How long after a job took a network that was ready the next one is made, ms; for tests. */
  refillMs?: number
}

export class Jobs implements JobHost {
  readonly attacher = new Attacher()
  readonly hostShell = new HostShell()
  readonly egressQueue = new Queue()
  readonly records: Records
  readonly paths: HostPaths
  readonly #owner: string
  readonly #stateDir: string
  readonly #jobs = new Map<JobName, Job>()
  readonly #ready: ReadyNetworks
  /** The verbs of one job run one after the other, so that a teardown never meets a half-made network. */
  readonly #queues = new KeyedQueue()
  #cgroups: Cgroups | undefined
  #device: Promise<DeviceKind> | undefined

  constructor({ owner, stateDir, device, refillMs, policy }: PrivilegedOptions) {
    this.#owner = owner
    this.#stateDir = stateDir
    this.records = new Records(stateDir)
    this.paths = new HostPaths(stateDir, policy)
    if (device !== undefined) this.#device = Promise.resolve(device)
    this.#ready = new ReadyNetworks({
      owner,
      records: this.records,
      deviceKind: () => this.#deviceKind(),
      namesOf: (name) => this.#names(name),
      remove: (name) => this.destroy(name),
      refillMs
    })
  }

  get cgroups(): Cgroups {
    this.#cgroups ??= ownCgroups()
    return this.#cgroups
  }

  /** Makes further networks with the kind of device that a trial has shown to work. */
  useDevice(kind: DeviceKind): void {
    this.#device = Promise.resolve(kind)
  }

  /** A job that has a network. */
  get(name: JobName): Job {
    const job = this.#jobs.get(name)
    if (job === undefined)
      throw new PrivilegedError('no-network', `job ${name} has no network here: it was not made, or is destroyed`)
    return job
  }

  /** Does something with a job once all earlier work on it has ended. */
  enqueue<T>(name: JobName, work: (job: Job) => Promise<T>): Promise<T> {
    return this.#enqueueWithNames(name, async () => await work(this.get(name)))
  }

  async createNetwork(spec: NetworkSpec): Promise<void> {
    await this.#enqueueWithNames(spec.name, async (names) => {
      if (this.#jobs.has(spec.name)) return
      const ready = this.#ready.take()
      const device = ready?.record.device ?? (await this.#deviceKind())
      const record = await this.records.write({
        owner: this.#owner,
        name: spec.name,
        uid: uidOf(this.#owner, spec.name, this.records.uids()),
        listenPort: spec.listenPort,
        device,
        base: ready?.names.name,
        daemon: ready?.record.daemon
      })
      // A network that was made ahead of time keeps the names of its namespace and its UAPI socket.
      const { namespace, namespacePath, uapi } = ready?.names ?? names
      const job = new Job(this, { ...names, namespace, namespacePath, uapi }, record)
      this.#jobs.set(spec.name, job)
      const onSpawn = async (daemon: JobRecord['daemon']): Promise<void> => {
        job.record = await this.records.write({ ...job.record, daemon })
      }
      try {
        job.useNetwork(ready?.shell ?? (await buildNetwork(device, job.names, onSpawn)))
        await assignNetwork(device, job.names, spec)
      } catch (error) {
        await this.#teardown(names)
        throw error
      }
    })
  }

  /** Keeps networks ready, and the programs that jobs need. */
  async keepReady(count: number): Promise<void> {
    const isWanted = count > 0
    await Promise.all([this.#ready.keep(count), this.hostShell.keepReady(isWanted), this.attacher.keepReady(isWanted)])
  }

  /** Starts a build, which is removed like a job. */
  build(spec: BuildSpec): Promise<SandboxProcess> {
    return this.#enqueueWithNames(spec.name, async (names) => {
      if (this.#jobs.has(spec.name)) throw new PrivilegedError('bad-argument', `${spec.name} is the name of a job`)
      const uid = uidOf(this.#owner, spec.name, this.records.uids())
      await this.records.write({ owner: this.#owner, name: spec.name, uid, listenPort: 0, device: 'kernel' })
      return await startBuild(names, uid, spec, this.cgroups, this.paths)
    })
  }

  async destroy(name: JobName): Promise<void> {
    await this.#enqueueWithNames(name, async (names) => {
      // If this fails, the teardown removes the network with everything else.
      const isReturned = await this.#returnNetwork(name).catch(() => false)
      await (isReturned ? removeFiles(names, this.records) : this.#teardown(names))
    })
  }

  /** Destroys every job that left a trace on the host, but for those in `keep`. Returns the names. */
  async sweep(keep: readonly JobName[]): Promise<JobName[]> {
    const all = await findJobs(this.#owner, this.#stateDir, this.cgroups, this.records)
    // A job that is kept keeps the network that it took, too.
    const kept = await Promise.all(keep.map(async (name) => [name, (await this.records.read(name))?.base]))
    const spared = new Set([...kept.flat(), ...this.#ready.names()])
    const names = all.filter((name) => !spared.has(name))
    const results = await Promise.allSettled(names.map((name) => this.destroy(name)))
    await emptyTrash(trashOf(this.#stateDir))
    for (const result of results) if (result.status === 'rejected') throw result.reason
    return names
  }

  /** Returns a network that a job took and never used to those kept ready. Only the job's files are left then. */
  async #returnNetwork(name: JobName): Promise<boolean> {
    const job = this.#jobs.get(name)
    const shell = job?.unusedShell
    if (job === undefined || shell === undefined || !this.#ready.isShort) return false
    const base = this.records.get(job.record.base ?? '')
    if (base === undefined) return false
    await job.tunnel.closePaths()
    await clearNetwork(base.device, job.names)
    const { base: _, daemon: __, ...rest } = job.record
    await this.records.write(rest)
    this.#jobs.delete(name)
    this.#ready.giveBack({ names: this.#names(base.name), record: base, shell })
    return true
  }

  async #teardown(names: Names): Promise<void> {
    const job = this.#jobs.get(names.name)
    this.#jobs.delete(names.name)
    const record = job?.record ?? (await this.records.read(names.name))
    if (job === undefined && this.records.get(names.name) === undefined) await killOrphanedTools(names)
    await job?.close()
    await teardown(names, {
      daemon: record?.daemon,
      base: record?.base === undefined ? undefined : this.#names(record.base),
      isDeviceMoved: job?.hasNetwork === true,
      cgroups: this.cgroups,
      records: this.records,
      closeEgress: async () => {
        // Without a record nobody knows whether the job was connected to the internet.
        if (record === undefined || record.egress === true) await this.egressQueue.run(() => closeEgress(names))
      }
    })
    await job?.sandboxEnd()
  }

  #names(name: string): Names {
    return namesOf(this.#owner, name, this.#stateDir)
  }

  async #enqueueWithNames<T>(name: JobName, action: (names: Names) => Promise<T>): Promise<T> {
    const names = this.#names(name)
    return await this.#queues.run(name, () => action(names))
  }

  #deviceKind(): Promise<DeviceKind> {
    this.#device ??= hasKernelWireguard().then((hasKernel) => (hasKernel ? 'kernel' : 'wireguard-go'))
    return this.#device
  }
}
