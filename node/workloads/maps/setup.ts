/** Maps as a user asks for them, and as the API shows them. Times in `At` are wall clock, those in `Ms` durations. */
import type * as z from 'zod'
import type { ProgramJob } from '../base/program-job.ts'
import type { Source } from './inputs/sources.ts'
import type { Contents } from '../base/reruns/identity.ts'
import type { MapState } from './state.ts'
import type { MapSchema, WorkerSchema } from './schema.ts'

/** The file in a map's folder that lists the paths of its inputs, for `JobOrigin.inputList`. */
export const INPUT_LIST = 'inputs.json'

/** How results are compared. Default: by their bytes */
export interface Comparison {
  /** Numbers may differ by this share of the larger one. */
  tolerance?: number | undefined
  /** Its words, after which come the names of two files. It ends with 0 if they are the same. */
  program?: string[] | undefined
}

export interface CheckPlan extends Comparison {
  /** The share of pieces that are done twice. */
  share: number
}

/** What a map does, and how. */
export interface MapPlan {
  /** Its command does one piece: `{}` stands for it. Without `{}`, the piece is the standard input. */
  job: ProgramJob
  /** What the user has typed as inputs: numbers like `1..100`, files, patterns of files, or words. */
  inputs: string[]
  /** How many lines of a file are a piece. Default: a file is a piece */
  chunk?: number | undefined
  /** Whether each chunk begins with the first line of its file. Default: false */
  header?: boolean | undefined
  /** Absolute path of the folder for the results. */
  output: string
  /** The most that all pieces together may cost, in millionths of the job's `limitUnit`. Default: no limit */
  maxCostMicro?: number | undefined
  /** Pieces that are done twice, to find out whose results are wrong. Default: none */
  check?: CheckPlan | undefined
  /** When all should be done. No more providers are taken than that needs. Default: as soon as possible */
  doneBy?: number | undefined
}

/** How many pieces there are, and what became of them. */
export interface PieceCounts {
  pieces: number
  done: number
  failed: number
}

/** The content of `map.json`. */
export interface MapSetup extends MapPlan {
  name: string
  openedAt: number
  sources: Source[]
  /** Stands for all that decides about the result of a piece, except for its input. Absent in maps of 0.3.0. */
  identity?: string | undefined
  /** Only in maps of 0.4.0 and 0.5.0, whose jobs were not pinned. */
  contents?: Contents | undefined
  /** Whether the program may read the number of its piece. */
  isNumbered?: boolean | undefined
  /** With a number behind it, the folder to which earlier results are moved. Default: `earlierResultsOf(output)` */
  earlier?: string | undefined
  /** As in `MapView`. */
  warnings?: string[] | undefined
  /** Those of the warnings that are about the results of pieces. They hold as long as any of these is reused. */
  resultWarnings?: string[] | undefined
  /** What the program did after its loop that makes the results incomplete. It holds as long as they are reused. */
  loopProblem?: string | undefined
  /** Absent while it runs. */
  end?: PieceCounts &
    Pick<MapView, 'failures' | 'spentMicro' | 'money' | 'checked' | 'redone' | 'wrongProviders'> & {
      state: Exclude<MapState, 'running'>
      reason: string
      at: number
    }
}

/** A job that runs pieces. */
export type WorkerView = z.infer<typeof WorkerSchema>

export type MapView = z.infer<typeof MapSchema>
