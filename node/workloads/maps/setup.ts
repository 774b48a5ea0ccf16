/**
 * The configuration and saved state of a map. Fields that end in `At` are wall clock times, and those in `Ms` are
 * durations.
 */
import type * as z from 'zod'
import type { Hazard } from '../../jobs/hazards.ts'
import type { ProgramJob } from '../base/program-job.ts'
import type { Source } from './inputs/sources.ts'
import type { MapState } from './state.ts'
import type { MapSchema, WorkerSchema } from './schema.ts'

/** The file in a map's folder that lists the paths of its inputs, for `JobOrigin.inputList`. */
export const INPUT_LIST = 'inputs.json'

/** How results are compared. Default: byte for byte. */
export interface Comparison {
  /** The relative tolerance: numbers may differ by this fraction of the larger one. */
  tolerance?: number | undefined
  /** A comparison command, to which two file paths are appended. It exits with 0 if the files are equivalent. */
  program?: string[] | undefined
}

export interface CheckPlan extends Comparison {
  /** The fraction of pieces that are run twice. */
  share: number
}

/** A map's configuration. */
export interface MapPlan {
  /** Its command processes one piece, which replaces `{}`. Without `{}`, the piece is passed on stdin. */
  job: ProgramJob
  /** The input arguments: number ranges like `1..100`, files, glob patterns, or plain strings. */
  inputs: string[]
  /** The number of lines per piece. Default: each file is one piece. */
  chunk?: number | undefined
  /** Whether each chunk begins with the first line of its file. Default: false */
  header?: boolean | undefined
  /** The absolute path of the result directory. */
  output: string
  /** The limit on the total cost, in millionths of the job's `limitUnit`. Default: no limit. */
  maxCostMicro?: number | undefined
  /** Runs some pieces twice, to detect providers that return wrong results. Default: none. */
  check?: CheckPlan | undefined
  /** The target completion time. No more providers are leased than needed to meet it. Default: as soon as possible. */
  doneBy?: number | undefined
}

/** The total number of pieces, and how many succeeded and failed. */
export interface PieceCounts {
  pieces: number
  done: number
  failed: number
}

/** The content of `map.json`: the configuration, and the map's saved state. */
export interface MapSetup extends MapPlan {
  name: string
  openedAt: number
  sources: Source[]
  /** A digest of everything that determines a piece's result, except its input. */
  identity: string
  /** Whether the program may read the number of its piece. */
  isNumbered?: boolean | undefined
  /**
   * The path prefix of the backup directories for earlier results, to which a number is appended. Default:
   * `backupPrefixOf(output)`
   */
  earlier?: string | undefined
  /** Warnings for the user, such as likely mistakes in the inputs or the program. */
  warnings?: string[] | undefined
  /** The warnings that concern piece results. They are kept as long as any of those results is reused. */
  resultWarnings?: string[] | undefined
  /**
   * Why the results are incomplete, if the program misbehaved after its loop over `swarm.pieces()`. It is kept as long
   * as they are reused.
   */
  loopProblem?: string | undefined
  /** The findings about piece results, one for each code. They are kept as long as those results are reused. */
  findings?: Hazard[] | undefined
  /** Absent while it runs. */
  end?: PieceCounts &
    Pick<MapView, 'hazards' | 'failures' | 'spentMicro' | 'money' | 'checked' | 'redone' | 'wrongProviders'> & {
      state: Exclude<MapState, 'running'>
      reason: string
      at: number
    }
}

/** A job that runs pieces. */
export type WorkerView = z.infer<typeof WorkerSchema>

export type MapView = z.infer<typeof MapSchema>
