/** The components of a lease, and their shared context. `LeaseWork` sequences them. */
import type { LeaseBandwidth, RecentBandwidths } from '../../bandwidth/bandwidth.ts'
import type { RayNode } from '../../runtime/lease.ts'
import type { LocalLease } from '../../../files/transfer/local.ts'
import type { LeaseAttachments } from './attachments.ts'
import type { LeaseContext } from './context.ts'
import type { LeaseGpus } from './gpus.ts'
import type { LeaseData } from './data.ts'
import type { LeaseJobApi } from './job-api.ts'
import type { LeaseEgress } from './egress.ts'
import type { LeaseEnvironment } from './environment.ts'
import type { LeaseFiles } from './files.ts'
import type { LeaseImage } from './image.ts'
import type { LeaseMpi } from '../../mpi/launch.ts'
import type { LeaseNetwork } from './network.ts'
import type { LeasePorts } from './ports.ts'
import type { LeaseProgram } from './program.ts'
import type { OtherPython } from './python.ts'
import type { LeaseRay } from './ray.ts'
import type { LeaseReports } from './reports.ts'
import type { LeaseResults } from './results.ts'
import type { LeaseSaving } from './saving.ts'
import type { LeaseSourceBuilds } from '../../runtime/source-builds.ts'
import type { LeaseUsage } from './usage.ts'
import type { WorkOptions } from './options.ts'

export interface LeaseWorkOptions
  extends Omit<WorkOptions, 'ray' | 'leaseInfo'>,
    Pick<LeaseContext, 'info' | 'effect' | 'name'> {
  ray: RayNode
  recentBandwidths: RecentBandwidths
}

/** The parts in `LocalLease` also serve requests from other nodes. */
export interface LeaseParts extends LocalLease {
  reports: LeaseReports
  files: LeaseFiles
  network: LeaseNetwork
  bandwidth: LeaseBandwidth
  ray: LeaseRay
  egress: LeaseEgress
  program: LeaseProgram
  attachments: LeaseAttachments
  mpi: LeaseMpi
  ports: LeasePorts
  gpus: LeaseGpus
  /** Installs the job's Python if necessary. Undefined if it is the provider's own. */
  python: () => Promise<OtherPython | undefined>
  environment: LeaseEnvironment
  sources: LeaseSourceBuilds
  image: LeaseImage
  jobApi: LeaseJobApi
  /** Absent on a node that cannot fetch datasets. */
  data?: LeaseData | undefined
  results: LeaseResults
  saving: LeaseSaving
  usage: LeaseUsage
}
