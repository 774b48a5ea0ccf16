/** Manages one node's jobs on this host, from network creation to teardown. */
import { HostPaths } from './arguments/host-paths.ts'
import type { Policy } from './arguments/policy.ts'
import type { Smi } from './gpu/power.ts'
import { Attacher } from './mounts/attach.ts'
import { type Cgroups, ownCgroups } from './cgroup.ts'
import { closeEgress } from './egress/egress.ts'
import { PrivilegedError } from './error.ts'
import { Job, type JobHost } from './job.ts'
import { isMarkedAsKept } from './sandbox/kept-files.ts'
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
  /**
   * This node's folder for job folders and for the records that allow cleanup after a crash. Created with mode 0700 if
   * it is missing.
   */
  stateDir: string
  /** Limits the paths and ports of the full sandbox. Absent only in tests and in root's own self-checks. */
  policy?: Policy
  /** The WireGuard implementation. By default the kernel's if available, and wireguard-go otherwise. */
  device?: DeviceKind
  /** Runs `nvidia-smi` to change power limits; for tests. */
  smi?: Smi
  /** Delay before the warm pool replaces a network that a job took, ms; for tests. */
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
  readonly #warmPool: ReadyNetworks
  /** Serializes each job's operations, so that a teardown never sees a partly created network. */
  readonly #queues = new KeyedQueue()
  #cgroups: Cgroups | undefined
  #device: Promise<DeviceKind> | undefined

  constructor({ owner, stateDir, device, refillMs, policy }: PrivilegedOptions) {
    this.#owner = owner
    this.#stateDir = stateDir
    this.records = new Records(stateDir)
    this.paths = new HostPaths(stateDir, policy)
    if (device !== undefined) this.#device = Promise.resolve(device)
    this.#warmPool = new ReadyNetworks({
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

  /** Sets the WireGuard implementation for new networks, after a self-check has shown that it works. */
  useDevice(kind: DeviceKind): void {
    this.#device = Promise.resolve(kind)
  }

  /** Throws `no-network` unless the job has a network here. */
  get(name: JobName): Job {
    const job = this.#jobs.get(name)
    if (job === undefined)
      throw new PrivilegedError('no-network', `job ${name} has no network here: it was not made, or is destroyed`)
    return job
  }

  /** Runs `work` after all earlier operations on the job have finished. */
  enqueue<T>(name: JobName, work: (job: Job) => Promise<T>): Promise<T> {
    return this.#enqueueWithNames(name, async () => await work(this.get(name)))
  }

  async createNetwork(spec: NetworkSpec): Promise<void> {
    await this.#enqueueWithNames(spec.name, async (names) => {
      if (this.#jobs.has(spec.name)) return
      const warmNetwork = this.#warmPool.take()
      const device = warmNetwork?.record.device ?? (await this.#deviceKind())
      const record = await this.records.write({
        owner: this.#owner,
        name: spec.name,
        uid: uidOf(this.#owner, spec.name, this.records.uids()),
        listenPort: spec.listenPort,
        device,
        base: warmNetwork?.names.name,
        daemon: warmNetwork?.record.daemon
      })
      // A network from the warm pool keeps the names of its namespace and its UAPI socket.
      const { namespace, namespacePath, uapi } = warmNetwork?.names ?? names
      const job = new Job(this, { ...names, namespace, namespacePath, uapi }, record)
      this.#jobs.set(spec.name, job)
      const onSpawn = async (daemon: JobRecord['daemon']): Promise<void> => {
        job.record = await this.records.write({ ...job.record, daemon })
      }
      try {
        job.useNetwork(warmNetwork?.shell ?? (await buildNetwork(device, job.names, onSpawn)))
        await assignNetwork(device, job.names, spec)
      } catch (error) {
        await this.#teardown(names, isMarkedAsKept(names.folder))
        throw error
      }
    })
  }

  /** Keeps `count` networks in the warm pool, and pre-starts the helper processes that jobs need. */
  async keepReady(count: number): Promise<void> {
    const isEnabled = count > 0
    await Promise.all([
      this.#warmPool.keep(count),
      this.hostShell.keepReady(isEnabled),
      this.attacher.keepReady(isEnabled)
    ])
  }

  /** Starts a sandboxed build. It is recorded and destroyed in the same way as a job. */
  build(spec: BuildSpec): Promise<SandboxProcess> {
    return this.#enqueueWithNames(spec.name, async (names) => {
      if (this.#jobs.has(spec.name)) throw new PrivilegedError('bad-argument', `${spec.name} is the name of a job`)
      const uid = uidOf(this.#owner, spec.name, this.records.uids())
      await this.records.write({ owner: this.#owner, name: spec.name, uid, listenPort: 0, device: 'kernel' })
      return await startBuild(names, uid, spec, this.cgroups, this.paths)
    })
  }

  async destroy(name: JobName, isSweep = false): Promise<void> {
    await this.#enqueueWithNames(name, async (names) => {
      if (isSweep && isMarkedAsKept(names.folder)) return await this.#teardown(names, true)
      // If this fails, the teardown removes the network with everything else.
      const isReturned = await this.#returnNetwork(name).catch(() => false)
      await (isReturned ? removeFiles(names, this.records) : this.#teardown(names))
    })
  }

  /** Destroys every job that left resources on the host, except those in `keep`. Returns their names. */
  async sweep(keep: readonly JobName[]): Promise<JobName[]> {
    const all = await findJobs(this.#owner, this.#stateDir, this.cgroups, this.records)
    // Also spare the warm-pool network (`base`) that each kept job took.
    const keptNames = await Promise.all(keep.map(async (name) => [name, (await this.records.read(name))?.base]))
    const spared = new Set([...keptNames.flat(), ...this.#warmPool.names()])
    const names = all.filter((name) => !spared.has(name))
    const results = await Promise.allSettled(names.map((name) => this.destroy(name, true)))
    await emptyTrash(trashOf(this.#stateDir))
    for (const result of results) if (result.status === 'rejected') throw result.reason
    return names
  }

  /**
   * Returns a job's unused network to the warm pool, which leaves only its files to remove. False if the network cannot
   * be returned.
   */
  async #returnNetwork(name: JobName): Promise<boolean> {
    const job = this.#jobs.get(name)
    const shell = job?.unusedShell
    if (job === undefined || shell === undefined || !this.#warmPool.isShort) return false
    const warmNetworkRecord = this.records.get(job.record.base ?? '')
    if (warmNetworkRecord === undefined) return false
    await job.tunnel.closePaths()
    await clearNetwork(warmNetworkRecord.device, job.names)
    const { base: _, daemon: __, ...rest } = job.record
    await this.records.write(rest)
    this.#jobs.delete(name)
    this.#warmPool.giveBack({ names: this.#names(warmNetworkRecord.name), record: warmNetworkRecord, shell })
    return true
  }

  async #teardown(names: Names, keepsFiles = false): Promise<void> {
    const job = this.#jobs.get(names.name)
    this.#jobs.delete(names.name)
    const record = job?.record ?? (await this.records.read(names.name))
    if (job === undefined && this.records.get(names.name) === undefined) await killOrphanedTools(names)
    await job?.close()
    await teardown(names, {
      daemon: record?.daemon,
      base: record?.base === undefined ? undefined : this.#names(record.base),
      keepsFiles,
      isDeviceMoved: job?.hasNetwork === true,
      cgroups: this.cgroups,
      records: this.records,
      closeEgress: async () => {
        // Without a record, it is unknown whether the job had an internet link.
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
