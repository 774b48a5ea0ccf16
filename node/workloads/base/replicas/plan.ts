/** What a replica set runs, and the states of its replicas. Times in `At` are wall clock, those in `Ms` durations. */
import type * as z from 'zod'
import type { ProgramJob } from '../program-job.ts'
import type { ReplicaSchema } from './schema.ts'

/** From so many replicas to so many, as requests need them. */
export interface ReplicaRange {
  min: number
  max: number
}

/** The program of a replica set, and its limits. */
export interface ReplicaSetPlan {
  /** The jobs of all replicas. */
  job: ProgramJob
  /** The port at which the program answers HTTP. */
  port: number
  /** A path that answers with 2xx once the program can take requests. Without one, any answer counts that is no error. */
  health?: string | undefined
  /** With 0 the service rests: it keeps its name, its address and its keys, and answers nothing. */
  replicas: number | ReplicaRange
  /** The most that all replicas together may cost in an hour, in millionths of the job's `limitUnit`. Default: no limit. */
  budgetMicroPerHour?: number | undefined
  /** How long the program may take until it answers. */
  loadMs: number
  /** Whether the service may pause while its program is changed, if no provider has room for the old and the new one. */
  mayPause?: boolean | undefined
}

/** A plan with the state that outlasts a restart of the node. */
export interface ReplicaSetSetup extends ReplicaSetPlan {
  name: string
  openedAt: number
  /** Grows with each change of the program. Replicas of earlier ones are replaced. */
  generation: number
  /** The programs before, whose replicas may still run, also after a restart of the node. */
  earlier?: ReplicaPlan[]
  /** Why the service was given up. Absent while it is kept up. */
  failure?: string
  /** Whether a replica of this program has ever answered. */
  hasAnswered?: boolean
}

/** What it takes to follow the replicas of one generation. */
export type ReplicaPlan = Pick<ReplicaSetSetup, 'generation' | 'port' | 'health' | 'loadMs' | 'job'>

export type ReplicaView = z.infer<typeof ReplicaSchema>
