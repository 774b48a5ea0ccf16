/** The dependencies and per-lease state that the work runtime gets from its node. */
import type { LeaseKey } from '../../../../protocol/effects.ts'
import type { PeerId, UnitId, UnitOffer } from '../../../../protocol/messages/messages.ts'
import type { GpuSamples } from '../../gpus/samples.ts'
import type { Clock } from '../../../core/clock.ts'
import type { CondaAccess } from '../../environment/conda/consent.ts'
import type { Layers } from '../../environment/layers/layers.ts'
import type { LayerStore } from '../../image/layer-store.ts'
import type { EmitTo, ReportTo } from '../../../network/interpreter/world.ts'
import type { GpuFaults } from '../../gpus/faults.ts'
import type { GpuDevice, PowerLimit, Privileged } from '../../../machine/privileged/verbs.ts'
import type { DebianPackages } from '../../../files/debian/debian-packages.ts'
import type { Images } from '../../../files/images/images.ts'
import type { Models } from '../../../files/models/models.ts'
import type { VolumeStore } from '../../volumes/store.ts'
import type { RayNode } from '../../runtime/lease.ts'
import type { RayEvent } from '../../runtime/runtime.ts'
import type { StorageService } from '../../../files/storage/service.ts'
import type { BlobStore } from '../../../files/transfer/blobs.ts'
import type { TransferClient } from '../../../files/transfer/client.ts'
import type { NodeBlobs } from '../../../files/transfer/node-blobs.ts'
import type { UploadCache } from '../../../files/transfer/upload/cache.ts'
import type { OwnAddresses } from '../../../network/wireguard/endpoints.ts'
import type { MeshMode } from '../../../network/streams/choice.ts'
import type { MeshPorts } from '../../../network/wireguard/ports.ts'
import type { LeaseInfo } from './context.ts'
import type { NatTraversal } from './network.ts'
import type { DiskWatchOptions } from '../disk-watch.ts'
import type { PythonSource } from './python.ts'
import type { HostPolicy } from '../../../files/web/host-policy.ts'

export interface WorkOptions {
  self: PeerId
  /** The folder for the files of leases. */
  dir: string
  /** See `watchDisks`. */
  otherDisks?: readonly string[]
  privileged: Privileged
  /** Whether this machine cannot add mounts to a running sandbox. */
  cannotAttach?: boolean
  /** Creates the runtime for a lease's programs. @param python the minor version that the job asks for */
  ray: (lease: LeaseKey, onEvent: (event: RayEvent) => void, python?: string) => RayNode
  ports: MeshPorts
  /** The addresses to announce as tunnel endpoints, without ports, best first. */
  meshAddresses: () => OwnAddresses
  /** NAT traversal services. */
  natTraversal?: NatTraversal
  meshMode?: MeshMode
  devices: ReadonlyMap<UnitId, GpuDevice>
  /** The power limits that the owner wants for the GPUs of these units. Default: none. */
  powerLimits?: (units: readonly UnitOffer[]) => PowerLimit[]
  /** GPU utilization samples. Absent without GPUs. */
  gpuSamples?: GpuSamples
  /** Absent on machines without GPUs. */
  gpuFaults?: GpuFaults
  /** What jobs with container images or packages need. Absent if none run here. */
  images?: { registries: Images; packages: DebianPackages; layers: LayerStore }
  /** Absent only in tests. */
  volumes?: VolumeStore
  /** The maximum size of a job's results on this provider. */
  maxOutputBytes: () => number
  client: TransferClient
  blobs: BlobStore
  /** Fetches datasets in chunks, and caches them. Absent in tests without datasets. */
  bulk?: NodeBlobs
  /** Absent only in tests. */
  uploadCache?: UploadCache | undefined
  /** The model hub that this node's owner chose. */
  models?: Models
  /** Absent only in tests. */
  hostPolicy?: HostPolicy
  /** What remains of the owner's monthly traffic. Absent only in tests. */
  traffic?: { readonly leftBytes: number } | undefined
  /** Builds and caches the Python environments of jobs. Absent if this provider builds none. */
  layers?: Layers
  /** Absent if the owner allows no conda environments. */
  conda?: CondaAccess | undefined
  /** The versions of Python besides this provider's own. Absent only in tests. */
  pythons?: PythonSource
  /** The longest that a stopped program may take to save its work. Default: what its job asks for. */
  maxGraceMs?: number
  /** Called when the work of a lease begins, and when it has been cleaned up. */
  onLeaseCount?: (count: number) => void
  /** See `watchDisk`; for tests. */
  spaceOf?: DiskWatchOptions['spaceOf']
  /** See `watchDisk`; for tests. */
  watches?: DiskWatchOptions['watches']
  /** Name servers for jobs with internet access. By default the host's own. */
  nameServers?: readonly string[]
  /** Whether jobs run in the host's network, so that they have its internet access already. */
  sharesNetwork?: boolean
  /** Public addresses of this host's internet connection, which jobs may not reach. Absent only in tests. */
  publicAddresses?: () => string[]
  /** The storage of runs. Absent only in tests. */
  storages?: StorageService
  /** Stores checkpoints of the files that programs write outside `$SWARM_STORAGE`. Absent only in tests. */
  saved?: StorageService
  clock: Clock
  leaseInfo: (lease: LeaseKey) => LeaseInfo | undefined
  report: ReportTo
  emit: EmitTo
}
