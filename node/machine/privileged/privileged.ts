/** Implements the privileged operations ("verbs") of `verbs.ts`, as root on Linux. */
import type { PrivilegedAt } from './abilities.ts'
import { checkBoundPort, checkMeshPort, checkProbePort } from './arguments/ports.ts'
import { withParsedArguments } from './signatures.ts'
import { jobMemory, MemoryGuard } from './eviction.ts'
import { probe } from './capabilities.ts'
import { checkCidr, checkHost, checkMtu, checkNetwork, checkPath, checkPeers, checkRelay } from './arguments/check.ts'
import { EgressCheck } from './egress/check.ts'
import { gpuProblem } from './gpu/gpu.ts'
import { PowerLimits } from './gpu/power.ts'
import { writeHosts } from './hosts.ts'
import { Jobs, type PrivilegedOptions } from './jobs.ts'
import { checkOwner } from './names.ts'
import { Relays } from './network/relay.ts'

/**
 * Delays at which the endpoint is set again after a switch of address family. In-flight packets from the peer make
 * WireGuard roam back to the old endpoint, and if that happens on both sides, it stays there.
 */
const REPEAT_ENDPOINT_MS = [500, 2_000, 8_000]

/** Creates the privileged operations of one node. Nothing on the host changes before the first call. */
export function createPrivileged(options: PrivilegedOptions): PrivilegedAt<'full'> {
  const { owner, stateDir, smi, policy } = options
  checkOwner(owner)
  const jobs = new Jobs(options)
  const relays = new Relays(owner, jobs.hostShell)
  const memoryGuard = new MemoryGuard(jobMemory(jobs.cgroups))
  const power = new PowerLimits(stateDir, smi)
  const egress = new EgressCheck()
  return withParsedArguments({
    async capabilities() {
      const capabilities = await probe(jobs.cgroups.layout, stateDir, options.device)
      if (options.device === undefined && capabilities.wireguard !== 'none') jobs.useDevice(capabilities.wireguard)
      return capabilities
    },

    createNetwork(spec) {
      checkNetwork(spec)
      checkBoundPort(policy, spec.listenPort)
      return jobs.createNetwork(spec)
    },
    keepReady: (count) => jobs.keepReady(count),
    assignAddresses(name, cidrs) {
      cidrs.forEach(checkCidr)
      // The job's queue does not wait for the join. Peers can be set meanwhile, because that needs no addresses.
      const started = jobs.enqueue(name, async (job) => ({ joined: job.join(cidrs) }))
      return started.then(async ({ joined }) => await joined)
    },
    setPeers(name, peers) {
      checkPeers(peers)
      return jobs.enqueue(name, (job) => job.tunnel.setPeers(peers))
    },
    peerStats: async (name) => await jobs.get(name).tunnel.stats(),
    openPaths(name, probePort) {
      checkProbePort(policy, probePort)
      return jobs.enqueue(name, (job) => {
        checkMeshPort(policy, job.record.listenPort)
        return job.tunnel.openPaths(probePort)
      })
    },
    async switchPath(name, publicKey, path) {
      checkPath(path)
      const hasNewEndpoint = await jobs.enqueue(name, (job) => job.tunnel.switchPath(publicKey, path))
      if (!hasNewEndpoint) return
      const repeat = (): Promise<void> => jobs.enqueue(name, (job) => job.tunnel.repeatEndpoint(publicKey))
      for (const ms of REPEAT_ENDPOINT_MS) setTimeout(() => void repeat().catch(() => {}), ms).unref()
    },
    setMtu(name, mtu) {
      checkMtu(mtu)
      return jobs.enqueue(name, (job) => job.tunnel.setMtu(mtu))
    },
    routeStreams(name, addresses, open) {
      addresses.forEach(checkHost)
      return jobs.enqueue(name, (job) => job.routeStreams(addresses, open))
    },

    relay(pair, totalBytesPerSecond) {
      checkRelay(pair, totalBytesPerSecond)
      for (const { port } of pair.sides) checkMeshPort(policy, port)
      return relays.open(pair, totalBytesPerSecond)
    },
    relayedBytes: () => relays.bytes(),
    closeRelay: (id) => relays.close(id),

    egressMissing: () => egress.missing(),
    openEgress: (name) =>
      jobs.enqueue(name, async (job) => {
        await egress.require()
        return await job.openEgress()
      }),
    forbidAddresses(name, addresses) {
      addresses.forEach(checkHost)
      return jobs.enqueue(name, (job) => job.forbidAddresses(addresses))
    },
    egressUsage: async (name) => await jobs.get(name).egressUsage(),

    prepareGpu: gpuProblem,
    powerProblem: (limit) => power.problem(limit),
    limitPower: (name, limits) => power.limit(name, limits),

    createSandbox: (spec) => jobs.enqueue(spec.name, (job) => job.createSandbox(spec)),
    exec: async (name, spec) => await jobs.get(name).exec(spec),
    async connect(name, port, host = '127.0.0.1', from) {
      checkHost(host)
      if (from !== undefined) checkHost(from)
      return await jobs.get(name).connector().connect(port, host, from)
    },
    async listen(name, host, port) {
      checkHost(host)
      return await jobs.get(name).connector().listen(host, port)
    },

    attach: (name, hostDir, inside) => jobs.enqueue(name, (job) => job.attach(hostDir, inside)),
    attachVenv: (name, ...rest) => jobs.enqueue(name, (job) => job.attachVenv(...rest)),
    makeGate: async (name, sandbox, events) => await jobs.get(name).makeGate(sandbox, events),
    attachWork: (name) => jobs.enqueue(name, (job) => job.attachWork()),
    attachImage: (name, image) => jobs.enqueue(name, (job) => job.attachImage(image)),
    attachVolume: (name, hostDir, path) => jobs.enqueue(name, (job) => job.attachVolume(hostDir, path)),
    attachShared: (name, path) => jobs.enqueue(name, (job) => job.attachShared(path)),
    attachLocalPaths: (name, mounts) => jobs.enqueue(name, (job) => job.attachLocalPaths(mounts)),
    raiseReadahead: async (name) => jobs.get(name).raiseReadahead(),
    attachPackages: (name, packages) => jobs.enqueue(name, (job) => job.attachPackages(packages)),
    build: (spec) => jobs.build(spec),

    nameHosts: (name, hosts) => jobs.enqueue(name, async ({ names }) => writeHosts(names, hosts)),
    oomKills: async (name) => jobs.cgroups.oomKills(jobs.get(name).names.cgroup),
    guardMemory: (name, reservation) => memoryGuard.watch(name, jobs.get(name).names.cgroup, reservation),
    usage: async (name) => jobs.get(name).usage(),
    activity: async (name) => await jobs.get(name).activity(),
    awaitsInput: async (name) => await jobs.get(name).awaitsInput(),
    diskUsageMib: async (name) => await jobs.get(name).diskUsageMib(),

    async destroy(name) {
      memoryGuard.forget(name)
      await jobs.destroy(name)
      await power.giveBack(name)
    },
    async sweep(keep) {
      await relays.sweep()
      try {
        return await jobs.sweep(keep)
      } finally {
        await power.sweep(keep)
      }
    }
  })
}
