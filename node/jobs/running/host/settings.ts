/** Derives what a node offers from its configuration and its host, without IO. */
import { Feature } from '../../../../protocol/fit/features.ts'
import type { ProviderSettings } from '../../../../protocol/provider-settings.ts'
import { DataFiles, type Versions } from '../../../../protocol/messages/messages.ts'
import { omitUndefined } from '../../../core/given.ts'
import type { Config } from '../../../core/config/index.ts'
import { withSelf } from '../../../core/offering/allowed.ts'
import { condaAccess, type CondaSettings } from '../../../lease/environment/conda/consent.ts'
import { whyNoUv } from '../../../lease/environment/packages/uv.ts'
import { NO_HUB } from '../../../files/models/models.ts'
import type { MeshMode } from '../../../network/streams/choice.ts'
import { canMount, type Host } from './host.ts'
import { advertisedSandbox } from '../../../core/offering/sandbox.ts'
import { FULL_ISOLATION, levelHas } from '../../../machine/privileged/isolation.ts'
import { configuredPrice } from '../../../core/offering/price.ts'

const MIB = 1024 * 1024

/** The settings that can change while a machine is offered, such as its built environments and withheld GPUs. */
export type HostingChange = Pick<
  ProviderSettings,
  | 'units'
  | 'withheld'
  | 'testing'
  | 'together'
  | 'withoutNccl'
  | 'builds'
  | 'hasPrivateIndex'
  | 'indexes'
  | 'environments'
  | 'buildMs'
  | 'heldImages'
  | 'heldVolumes'
>
/** Settings derived from the machine's hardware and software. */
export type HostSettings = HostingChange &
  Pick<ProviderSettings, 'diskMib' | 'versions' | 'runtimeMissing' | 'notes' | 'egress' | 'maxSlots'>

/** Settings of this node's provider. If it cannot run jobs, `runtimeMissing` says why. */
export function providerSettings(config: Config, host: Host, self: string, version: string): ProviderSettings {
  return {
    ...hostSettings(config, host, version),
    offering: config.offer && host.missing.length === 0,
    region: config.region,
    name: config.name,
    ...configuredPrice(config),
    ...(config.chargeFriends && { chargeFriends: true }),
    allow: withSelf(config.allow, self),
    maxTermMs: config.maxTermMs,
    maxArchiveBytes: config.maxArchiveMib * MIB,
    attach: config.attach,
    images: config.images,
    addrs: []
  }
}

export function hostSettings(
  config: CondaSettings &
    Pick<Config, 'egress' | 'modelHub' | 'volumeMib' | 'meshPorts'> &
    Partial<Pick<Config, 'mesh' | 'sharedDirs'>>,
  host: Host,
  version: string
): HostSettings {
  const { environment, resources, isolation = FULL_ISOLATION } = host
  // Packing lets several jobs share the CPU unit. Without a cgroup, one of them could use up the others' memory.
  const canPack = isolation.limitsMemory
  const canShare = levelHas(isolation.sandbox, 'mounts') && (host.sharingMissing ?? host.attachMissing) === undefined
  const hasInternet =
    !isolation.hasOwnNetwork ||
    (config.egress === 'internet' && levelHas(isolation.sandbox, 'egress') && host.egressMissing === undefined)
  return {
    // The number of concurrent jobs on the CPU unit. Each job takes one mesh port, and one port is set aside per GPU.
    maxSlots: canPack ? config.meshPorts.last - config.meshPorts.first + 1 - (resources?.gpus.length ?? 0) : 1,
    units: resources?.units ?? [],
    diskMib: resources?.diskMib ?? 0,
    versions: {
      swarm: version,
      ray: environment?.rayVersion ?? '',
      python: environment?.pythonMinor ?? '',
      arch: process.arch,
      ...driverVersions(resources),
      ...advertisedSandbox(isolation),
      features: [
        // mpirun needs the same paths on every member. The process sandbox, which uses `copies` instead of mounts, does
        // not give that.
        ...(levelHas(isolation.sandbox, 'copies') ? [] : [Feature.mpi]),
        ...(canPack ? [Feature.packing] : []),
        ...(levelHas(isolation.sandbox, 'mounts') && host.attachMissing === undefined ? [Feature.inPlace] : []),
        ...(meshModeOf(config, host).streams === 'never' ? [] : [Feature.streams]),
        ...(config.volumeMib > 0 && canMount(host) ? [Feature.volumes] : []),
        ...(config.sharedDirs !== 'off' && canShare ? [Feature.shared] : []),
        ...(condaAccess(config) ? [Feature.conda, Feature.pixi] : []),
        ...(config.build ? [Feature.setup, Feature.sourceBuilds] : [])
      ],
      dataFiles:
        levelHas(isolation.sandbox, 'gate') && host.gateMissing === undefined ? DataFiles.waits : DataFiles.whole,
      ...(config.modelHub === NO_HUB ? {} : { hub: true }),
      ...(levelHas(isolation.sandbox, 'mounts') && host.imagesMissing === undefined ? { images: true } : {}),
      // Debian packages are stored and mounted like image layers.
      ...(canMount(host) && host.libc !== undefined ? { libc: host.libc } : {}),
      // pip alone cannot create a lock file for other machines.
      ...(environment !== undefined && whyNoUv(environment) === undefined ? { mixedArch: true } : {})
    },
    runtimeMissing: host.missing.join('; '),
    notes: resources?.notes ?? {},
    egress: hasInternet ? 'internet' : ''
  }
}

export function meshModeOf({ mesh }: Partial<Pick<Config, 'mesh'>>, { isolation, streamsMissing }: Host): MeshMode {
  const hasWireguard = isolation?.network !== 'streams'
  if (streamsMissing !== undefined || mesh === 'wireguard') return { hasWireguard, streams: 'never' }
  return { hasWireguard, streams: mesh === 'streams' || !hasWireguard ? 'always' : 'auto' }
}

/** The NVIDIA driver and the highest CUDA version that it supports. All GPUs of a machine have the same driver. */
function driverVersions(resources: Host['resources']): Pick<Versions, 'driver' | 'cuda'> {
  const { driver, cudaVersion } = resources?.gpus[0] ?? {}
  return omitUndefined({ driver: driver || undefined, cuda: cudaVersion || undefined })
}

/** The space available for a job's datasets or image. Cached data counts as free, because it can be evicted. */
export function cacheSpaceMib(
  diskMib: number,
  { usedBytes, maxBytes }: { usedBytes: number; maxBytes: number }
): number {
  return Math.floor(Math.min(maxBytes / MIB, diskMib + usedBytes / MIB))
}

/**
 * Returns the addresses and hostnames to announce for the tunnels between a job's members (the mesh). Loopback is used
 * if the node listens only there.
 */
export function meshSettings(config: Config): { announce: string[]; loopback: boolean } {
  const listen = config.listen.map(addressOf)
  return {
    announce: config.announce.map(addressOf).filter((address) => address !== ''),
    loopback: listen.length > 0 && listen.every((address) => address.startsWith('127.') || address === '::1')
  }
}

/** `/ip4/10.0.0.1/tcp/4101` → `10.0.0.1` */
function addressOf(multiaddr: string): string {
  return multiaddr.split('/')[2] ?? ''
}
