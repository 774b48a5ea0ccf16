/** Selects the runtime that executes leases on this host: the real one, or a no-op one. */
import { MeshPorts } from '../../../network/wireguard/ports.ts'
import { condaAccess } from '../../../lease/environment/conda/consent.ts'
import type { LeaseKey } from '../../../../protocol/effects.ts'
import type { PeerState } from '../../../../protocol/peer.ts'
import type { Config } from '../../../core/config/index.ts'
import { limitsFor } from '../../../core/offering/power-limit.ts'
import type { RayHost } from '../../../lease/runtime/runtime.ts'
import { attemptOfLease, jobName } from '../../../lease/work/names.ts'
import type { WorkOptions } from '../../../lease/work/parts/options.ts'
import type { WorkRuntime } from '../../../lease/work/work.ts'
import { leaseInfo } from './access.ts'
import { type Host, workFolder } from './host.ts'
import { meshModeOf, meshSettings } from './settings.ts'
import { maxResultBytes } from '../../../files/result-limit.ts'

/** The dependencies of the work runtime. */
export interface WorkContext
  extends Pick<
      WorkOptions,
      | 'self'
      | 'client'
      | 'blobs'
      | 'bulk'
      | 'models'
      | 'layers'
      | 'pythons'
      | 'images'
      | 'gpuSamples'
      | 'gpuFaults'
      | 'hostPolicy'
    >,
    Pick<WorkOptions, 'storages' | 'saved' | 'publicAddresses' | 'natTraversal' | 'clock' | 'report' | 'emit'> {
  config: Config
  host: Host
  volumes?: WorkOptions['volumes']
  uploadCache?: WorkOptions['uploadCache']
  traffic?: WorkOptions['traffic']
  onLeaseCount?: (count: number) => void
  stateOf: () => PeerState
}

/** Returns the runtime. Whether or not this host can run jobs, it returns the files of those that a crash interrupted. */
export function hostWork(context: WorkContext): WorkRuntime {
  const { self, config, emit } = context
  const { interrupted } = context.host
  const ports = new MeshPorts(config.meshPorts)
  const work = runtimeOf(context, ports)
  return {
    ...work,
    handle(effect) {
      if (effect.type !== 'stopWork') return work.handle(effect)
      const { lease, epoch } = effect
      const { job, attempt } = attemptOfLease(lease)
      const name = jobName(self, job, attempt)
      const left = interrupted?.get(name)
      if (left === undefined) return work.handle(effect)
      const resultBytes = leaseInfo(context.stateOf(), lease, self)?.resultBytes || Infinity
      const options = {
        ...context,
        name,
        effect: { ...effect, job, attempt },
        dir: workFolder(config.dataDir),
        ports,
        maxOutputBytes: Math.min(maxOutputBytes(context), resultBytes)
      }
      // The protocol repeats a stop until it is confirmed.
      left.packing ??= import('../../../lease/work/recovery.ts')
        .then(async ({ recoverLease }) => await recoverLease(left, options))
        .catch((error: unknown) => emit({ event: 'work:stop-failed', lease, epoch, reason: (error as Error).message }))
        .finally(() => interrupted?.delete(name))
    },
    async close() {
      await work.close()
      for (const { packing } of interrupted?.values() ?? []) await packing
    }
  }
}

/** `swarm provider set` may have changed this setting since startup. */
function maxOutputBytes({ config, stateOf }: WorkContext): number {
  return maxResultBytes(config, stateOf().provider.live.settings?.maxArchiveBytes)
}

/** Returns the real runtime if this host can run jobs. Its modules are loaded lazily, on the first lease. */
function runtimeOf(context: WorkContext, ports: MeshPorts): WorkRuntime {
  const { host } = context
  const { privileged, environment } = host
  if (privileged === undefined || environment === undefined || host.missing.length > 0) return noOpWork(context)
  let loading: Promise<WorkRuntime> | undefined
  let loaded: WorkRuntime | undefined
  const load = async (): Promise<WorkRuntime> => {
    const [{ createWork }, { RayLease }, { ownAddresses }] = await Promise.all([
      import('../../../lease/work/work.ts'),
      import('../../../lease/runtime/lease.ts'),
      import('../../../network/wireguard/endpoints.ts')
    ])
    const rayHosts = new Map<string, RayHost>([
      [environment.pythonMinor, { privileged, environment, lastStartWorked: false }]
    ])
    const rayHostOf = (minor = environment.pythonMinor): RayHost => {
      const rayHost = rayHosts.get(minor) ?? {
        privileged,
        lastStartWorked: false,
        // A lease reads this when it creates its sandbox, which happens only after Python is installed.
        get environment() {
          const installed = context.pythons?.installed(minor)
          if (installed === undefined) throw new Error(`Python ${minor} is not installed on this provider`)
          return installed.environment
        }
      }
      rayHosts.set(minor, rayHost)
      return rayHost
    }
    const options: WorkOptions = {
      cannotAttach: host.attachMissing !== undefined,
      ...context,
      dir: workFolder(context.config.dataDir),
      otherDisks: host.disks?.watched ?? [],
      privileged,
      ray: (lease, onEvent, python) => new RayLease(rayHostOf(python), lease, onEvent),
      ports,
      meshMode: meshModeOf(context.config, host),
      meshAddresses: () => ownAddresses(meshSettings(context.config)),
      maxOutputBytes: () => maxOutputBytes(context),
      maxGraceMs: context.config.maxGrace,
      devices: host.resources?.devices ?? new Map(),
      powerLimits(units) {
        const { powerLimit = context.config.powerLimit } = context.stateOf().provider.live.settings ?? {}
        return limitsFor(units, host.resources?.gpus ?? [], powerLimit)
      },
      conda: condaAccess(context.config),
      sharesNetwork: host.isolation?.hasOwnNetwork === false,
      nameServers: context.config.egressNameServers,
      leaseInfo: (lease: LeaseKey) => leaseInfo(context.stateOf(), lease, context.self)
    }
    loaded = createWork(options)
    return loaded
  }
  return {
    handle(effect) {
      if (loaded !== undefined) return loaded.handle(effect)
      loading ??= load()
      void loading.then((work) => work.handle(effect))
    },
    lease: (job, attempt) => loaded?.lease(job, attempt),
    limitPower: async () => await loaded?.limitPower(),
    limitGrace: (withinMs) => loaded?.limitGrace?.(withinMs),
    close: async () => await (await loading)?.close()
  }
}

/**
 * The runtime of a host that offers nothing. The journal may still have leases from an earlier run. Their processes
 * were removed at startup, so each stop is confirmed at once.
 */
function noOpWork({ report }: WorkContext): WorkRuntime {
  return {
    handle(effect) {
      const { lease, epoch } = effect
      if (effect.type === 'stopWork')
        queueMicrotask(() => report({ type: 'stopped', lease, epoch, output: undefined, log: undefined }))
    },
    lease: () => undefined,
    limitPower: async () => {},
    close: async () => {}
  }
}
