/**
 * The configuration and state of a replica set, which is all replicas of one service. Fields that end in `At` are wall
 * clock times, and those that end in `Ms` are durations.
 */
import type * as z from 'zod'
import type { ProgramJob } from '../program-job.ts'
import type { ReplicaSchema } from './schema.ts'

/** The autoscaling range for the number of replicas. */
export interface ReplicaRange {
  min: number
  max: number
}

/** The program of a replica set, and its limits. */
export interface ReplicaSetPlan {
  /** The job template for all replicas. */
  job: ProgramJob
  /** The program's HTTP port. */
  port: number
  /**
   * The health check path, which returns 2xx once the program is ready. Without one, any response that is not an error
   * counts.
   */
  health?: string | undefined
  /** With 0, the service is paused: it keeps its name, address and API keys, but serves no requests. */
  replicas: number | ReplicaRange
  /** The hourly budget for all replicas together, in millionths of the job's `limitUnit`. Default: no limit. */
  budgetMicroPerHour?: number | undefined
  /** The startup timeout: how long the program may take to respond for the first time. */
  loadMs: number
  /** Whether an update may cause downtime, if providers lack the capacity to run the old and new program together. */
  mayPause?: boolean | undefined
}

/** The configuration, plus the state that persists across node restarts. */
export interface ReplicaSetSetup extends ReplicaSetPlan {
  name: string
  openedAt: number
  /** Incremented whenever the program changes. Replicas of earlier generations are replaced. */
  generation: number
  /** Earlier generations whose replicas may still be running, even after a node restart. */
  earlier?: ReplicaPlan[]
  /** Why the service failed permanently. Absent while its replicas are being maintained. */
  failure?: string
  /** Whether a replica of this generation has ever responded. */
  hasAnswered?: boolean
}

/** The settings needed to monitor the replicas of one generation. */
export type ReplicaPlan = Pick<ReplicaSetSetup, 'generation' | 'port' | 'health' | 'loadMs' | 'job'>

export type ReplicaView = z.infer<typeof ReplicaSchema>
