/**
 * Implements the privileged operations ("verbs") of `verbs.ts` without root. It runs the same sandbox as root inside
 * user namespaces, and connects members over streams instead of WireGuard.
 */
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import type { PrivilegedAt } from '../abilities.ts'
import { checkCidr, checkHost, checkPort } from '../arguments/check.ts'
import { PrivilegedError } from '../error.ts'
import { gpuProblem } from '../gpu/gpu.ts'
import { runUnchecked } from '../host/command.ts'
import { namesIn } from '../host/read.ts'
import { emptyTrash } from '../host/remove-folder.ts'
import type { PrivilegedOptions } from '../jobs.ts'
import { Attacher } from '../mounts/attach.ts'
import { checkOwner, type JobName, NAME_PATTERN, namesOf } from '../names.ts'
import { HostShell } from '../network/host-shell.ts'
import { Records } from '../record.ts'
import { sharedNetworkProblem } from '../shared-network/shared-network.ts'
import { trashOf } from '../teardown.ts'
import { Queue, KeyedQueue } from '../queues.ts'
import type { Capabilities } from '../verbs.ts'
import { probe } from './probe.ts'
import { UserJob } from './user-job.ts'

/** Creates the privileged operations of one node. Nothing on the host changes before the first call. */
export function createUserNamespaceSandboxes({ owner, stateDir }: PrivilegedOptions): PrivilegedAt<'userns'> {
  checkOwner(owner)
  const attacher = new Attacher()
  const host = {
    stateDir,
    attacher,
    hostShell: new HostShell(),
    records: new Records(stateDir),
    egressQueue: new Queue()
  }
  const jobs = new Map<JobName, UserJob>()
  const queues = new KeyedQueue()
  let probed: Promise<Capabilities> | undefined

  const newJob = (name = randomBytes(5).toString('hex')): UserJob => new UserJob(host, namesOf(owner, name, stateDir))
  const capabilities = (): Promise<Capabilities> => (probed = probe(stateDir, newJob))
  const sharesNetwork = async (): Promise<boolean> =>
    (await (probed ?? capabilities())).isolation?.hasOwnNetwork === false

  function get(name: JobName): UserJob {
    const job = jobs.get(name)
    if (job !== undefined) return job
    throw new PrivilegedError('no-network', `job ${name} has no network here: it was not made, or is destroyed`)
  }

  function enqueue<T>(name: JobName, work: (job: UserJob) => Promise<T>): Promise<T> {
    return queues.run(name, async () => await work(get(name)))
  }

  async function create<T>(name: JobName, setUp: (job: UserJob) => Promise<T>): Promise<T> {
    if (jobs.has(name)) throw new PrivilegedError('bad-argument', `job ${name} exists already`)
    const job = newJob(name)
    try {
      await job.open()
      const result = await setUp(job)
      jobs.set(name, job)
      return result
    } catch (error) {
      await job.destroy()
      throw error
    }
  }

  /** Jobs that are being destroyed and may still have processes. Only `destroy` looks them up. */
  const destroyingJobs = new Map<JobName, UserJob>()
  const destroy = (name: JobName, isSweep = false): Promise<void> =>
    queues.run(name, async () => {
      const job = jobs.get(name) ?? destroyingJobs.get(name) ?? newJob(name)
      jobs.delete(name)
      destroyingJobs.set(name, job)
      await job.destroy(isSweep)
      destroyingJobs.delete(name)
    })

  return {
    level: 'userns',
    capabilities,
    keepReady: (count) => attacher.keepReady(count > 0),

    createNetwork: ({ name }) =>
      queues.run(name, async () => {
        if (jobs.has(name)) return
        await create(
          name,
          async (job) => await ((await sharesNetwork()) ? job.useSharedNetwork() : job.useOwnNetwork())
        )
      }),
    assignAddresses(name, cidrs) {
      cidrs.forEach(checkCidr)
      return enqueue(name, (job) => job.assignAddresses(cidrs))
    },
    routeStreams(name, addresses, open) {
      addresses.forEach(checkHost)
      return enqueue(name, (job) => job.routeStreams(addresses, open))
    },
    egressMissing: () => sharedNetworkProblem(stateDir),
    openEgress: (name) => enqueue(name, (job) => job.useSharedNetwork().then(() => undefined)),
    async connect(name, port, address = '127.0.0.1', from) {
      checkPort(port)
      checkHost(address)
      if (from !== undefined) checkHost(from)
      return await get(name).connect(port, address, from)
    },
    async listen(name, address, port) {
      checkPort(port)
      checkHost(address)
      return await get(name).listen(address, port)
    },
    nameHosts: (name, hosts) => enqueue(name, (job) => job.nameHosts(hosts)),

    prepareGpu: gpuProblem,
    powerProblem: async () => 'only root can set its power limit',

    createSandbox: (spec) => enqueue(spec.name, (job) => job.createSandbox(spec)),
    exec: async (name, spec) => await get(name).exec(spec),
    attach: (name, ...rest) => enqueue(name, ({ job }) => job.attach(...rest)),
    attachVenv: (name, ...rest) => enqueue(name, ({ job }) => job.attachVenv(...rest)),
    attachWork: (name) => enqueue(name, (job) => job.attachWork()),
    attachImage: (name, image) => enqueue(name, (job) => job.attachImage(image)),
    attachVolume: (name, ...rest) => enqueue(name, ({ job }) => job.attachVolume(...rest)),
    attachShared: (name, path) => enqueue(name, ({ job }) => job.attachShared(path)),
    attachLocalPaths: (name, mounts) => enqueue(name, ({ job }) => job.attachLocalPaths(mounts)),
    raiseReadahead: async () => {},
    attachPackages: (name, packages) => enqueue(name, ({ job }) => job.attachPackages(packages)),
    // A build's output already belongs to the node's user.
    build: (spec) =>
      queues.run(spec.name, async () => {
        // If network namespaces are forbidden, the build stays online: jobs have the same network access anyway.
        const isOffline = spec.isOffline === true && (!(await sharesNetwork()) || (await canBeOffline()))
        return await create(spec.name, (job) => job.build({ ...spec, isOffline }))
      }),

    oomKills: async (name) => get(name).processes.oomKills(),
    activity: async (name) => await get(name).job.activity(),
    usage: async (name) => get(name).job.usage(),
    awaitsInput: async (name) => await get(name).job.awaitsInput(),
    diskUsageMib: async (name) => await get(name).job.diskUsageMib(),

    destroy: (name) => destroy(name),
    async sweep(keep) {
      const names = namesIn(join(stateDir, 'jobs')).filter((name) => NAME_PATTERN.test(name) && !keep.includes(name))
      await Promise.all(names.map((name) => destroy(name, true)))
      await emptyTrash(trashOf(stateDir))
      return names
    }
  }
}

async function canBeOffline(): Promise<boolean> {
  return (await runUnchecked(['unshare', '--user', '--net', 'true'])).code === 0
}
