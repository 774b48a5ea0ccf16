/** The parts of the node that the routes use. */
import type { DeputyHost } from '../../deputies/host/deputy-host.ts'
import type { OwnDeputy } from '../../deputies/own/own-deputy.ts'
import type { JobView } from '../../jobs/job.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import type { Maps } from '../../workloads/maps/maps.ts'
import type { Services } from '../../workloads/serving/services.ts'
import type { Steps } from '../../workloads/pipelines/steps.ts'
import type { Studies } from '../../workloads/studies/studies.ts'
import type { ConfigRow } from '../../core/config/options.ts'
import type { NodeDashboard } from '../dashboard/dashboard.ts'
import type { RequestedData } from '../../files/data/own-sets.ts'
import type { Uploads } from '../../files/uploads.ts'
import type { Dashboards } from './dashboards.ts'
import type { WorkloadHold } from './workload-hold.ts'
import type { Config } from '../../core/config/index.ts'

/** Passed to `createApi` once, and shared by all requests. */
export interface ApiContext {
  node: SwarmNode
  /** The Ray dashboards of jobs. */
  dashboards: Dashboards
  /** The notebook servers of jobs, exposed in the same way. */
  notebooks: Dashboards
  /** The node's own dashboard. */
  page: Pick<NodeDashboard, 'open' | 'openNetwork' | 'closeNetwork'>
  /** Explains why a job has not succeeded and how to fix it, as lines of text. `self` is this requester's peer ID. */
  explain: (view: JobView, self: string) => Promise<string[]>
  modelHub?: Config['modelHub']
  /** The setting. Default: true */
  strict?: boolean | undefined
  /** Rejects requests about workloads until the owner confirms a restore from a backup. */
  hold?: Pick<WorkloadHold, 'check'>
  /** The damaged workloads that have been found so far. */
  damaged?: () => Promise<Array<{ message: string }>>
  /** The datasets that unfinished workloads have pinned. */
  pinnedData?: () => Promise<RequestedData[]>
  uploads: Pick<Uploads, 'begin' | 'add' | 'folder' | 'keep' | 'remove'>
  studies: Pick<Studies, 'begin' | 'resume' | 'list' | 'view' | 'wait' | 'stop' | 'remove' | 'damage'>
  /** Pipelines. */
  steps: Pick<Steps, 'needsResult' | 'begin' | 'list' | 'view' | 'wait' | 'stop' | 'remove' | 'damage'>
  maps: Pick<Maps, 'begin' | 'resume' | 'list' | 'view' | 'wait' | 'stop' | 'remove' | 'damage'>
  services: Pick<Services, 'begin' | 'list' | 'view' | 'wait' | 'change' | 'stop' | 'sharing' | 'damage'>
  /** This user's deputy on another machine. */
  deputy: Pick<
    OwnDeputy,
    'view' | 'untoldHosts' | 'offers' | 'findObstacle' | 'use' | 'remove' | 'openSession' | 'allowLogins' | 'logOut'
  >
  /** The deputies that this machine runs for others. */
  deputyHost: Pick<DeputyHost, 'list' | 'remove'>
  /** The settings that this node runs with, and where each comes from. */
  settings: readonly ConfigRow[]
  /** Starts a graceful shutdown or restart of the node. Resolves once it has begun. */
  shutdown: (options?: { restart: boolean }) => Promise<void>
  /** Called with errors that are the node's own fault (status 500 and above). */
  onFault: (error: unknown) => void
}
