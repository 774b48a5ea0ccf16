/** Services as a user asks for them, and as the API shows them. Times in `At` are wall clock, those in `Ms` durations. */
import type { JobId } from '../../../protocol/messages/messages.ts'
import type { ProgramJob } from '../base/program-job.ts'
import type { ReplicaRange, ReplicaSetPlan, ReplicaSetSetup, ReplicaView } from '../base/replicas/plan.ts'
import type { FigureRow } from './metrics.ts'

/** What a service runs, and how many times. */
export interface ServicePlan extends ReplicaSetPlan {
  /** The most requests that a replica gets at one time. */
  maxRequests: number
  /** How many of them its program answers at one time. The others wait, and keys take turns. Default: all */
  parallelRequests?: number | undefined
  /** Replicas that follow demand: another one starts if each has more requests than this. Default: see `scaling.ts`. */
  targetRequests?: number | undefined
  /** Replicas that follow demand: the last one ends after this time without a request, if none has to be kept. */
  idleMs?: number | undefined
  /** When all replicas end, so that the service rests. Default: when its user stops it. */
  endsAt?: number | undefined
  /** Absent if its model cannot be fine-tuned. */
  tuning?: TuningPlan | undefined
}

/** What can change while the replicas go on. */
export type ServiceChange = Partial<Pick<ServicePlan, 'replicas' | 'parallelRequests' | 'mayPause' | 'endsAt'>>

/** The content of `service.json`. */
export interface ServiceSetup extends ServicePlan, ReplicaSetSetup {
  /** Whether this program has ever answered. The one before is kept until then. */
  hasAnswered?: boolean
  /** The last change did not run, and this program took its place again. Absent after another change. */
  takenBack?: { generation: number; failure: string }
  /** Names of its models when a replica was last ready. Requests name them also while no replica runs. */
  models?: string[]
}

/** The least and the most replicas that a plan allows. */
export function rangeOf({ replicas }: Pick<ServicePlan, 'replicas'>): ReplicaRange {
  return typeof replicas === 'number' ? { min: replicas, max: replicas } : replicas
}

/** Whether its user has ended all replicas, and no request starts one. */
export function isResting(plan: Pick<ServicePlan, 'replicas'>): boolean {
  return rangeOf(plan).max === 0
}

/** A batch that a service answers. */
export interface BatchView {
  batch: string
  /** Whose it is. Absent for programs of this machine. */
  key?: string | undefined
  /** How many lines it has, and how many of them have their result. */
  total: number
  done: number
  /** Why it does nothing at the moment, and needs no replica: a limit of its key. */
  waits?: string | undefined
}

export interface ServiceView {
  name: string
  /** `idle`: no replica runs, and the next request starts one. `resting`: its user has ended all replicas. */
  state: 'starting' | 'ready' | 'idle' | 'resting' | 'failed'
  /** What is wrong, or why it is not ready. Empty if all is well. */
  note: string
  /** The address for clients that takes all paths of the program. */
  url: string
  /** Names of the models that it answers to, if it speaks OpenAI's API. */
  models: string[]
  wanted: number
  /** Present if the number of replicas follows demand. */
  range?: ReplicaRange
  /** Why so many replicas are wanted now. Present with `range`. */
  reason?: string
  /** What the replicas cost in an hour and may cost, in millionths of a credit. Present if there is a budget. */
  budget?: { spentMicroPerHour: number; mostMicroPerHour: number }
  /** When it ends by itself. Absent if it goes on until its user stops it. */
  endsAt?: number
  generation: number
  /** Why the last change did not run, so that the program before it took its place again. Absent after another change. */
  takenBack?: string
  /** The job whose program failed last. Present if the service was given up, or the last change was taken back. */
  failedJob?: JobId
  /** The changed program waits, since no provider has room for it beside the one that answers. `mayPause` lets it begin. */
  lacksRoom?: true
  replicas: ReplicaView[]
  /** Batches under way that it answers. Absent if there are none. */
  batches?: BatchView[]
  /** What its requests took since this node has started, by model, key and replica. Absent in lists, and while somebody waits for a change. */
  figures?: FigureRow[]
  openedAt: number
  /** Grows with each change that `wait` tells. */
  version: number
  /** What was not packed of the working directory. Only after a submission. */
  leftOut?: string[]
  /** About what the upload does contain, such as a password. */
  uploadWarnings?: string[] | undefined
  /** The rules that restrict its providers. Only in the answer to a submission. */
  restrictedBy?: string[]
}

/** How an engine gets an adapter. */
export const TuningEngine = {
  /** At run time by `/v1/load_lora_adapter`, as vLLM has it. */
  vllm: 'vllm',
  /** At run time by `/load_lora_adapter`. */
  sglang: 'sglang',
  /** Only when it starts, from the data set `adapters`. Each adapter replaces the replicas one by one. */
  restart: 'restart'
} as const
export type TuningEngine = (typeof TuningEngine)[keyof typeof TuningEngine]

/** What a service says about its fine-tuning: the section `fineTuning` of a service file. */
export interface TuningPlan {
  /** The base model: a data set of `job`, or a name at the Hugging Face Hub. */
  model: string
  engine: TuningEngine
  /** What trains. Its data sets are those of the base model. */
  job: ProgramJob
  /** Absolute path of a program that is used instead of Swarm's own. */
  program?: string | undefined
}
