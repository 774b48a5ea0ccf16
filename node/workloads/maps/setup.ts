/** Maps as a user asks for them, and as the API shows them. Times in `At` are wall clock, those in `Ms` durations. */
import type { ProgramJob } from '../base/program-job.ts'
import type { Source } from './inputs/sources.ts'
import type { Contents } from '../base/reruns/identity.ts'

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
  /** The most that all pieces together may cost, in millionths of a credit. Default: no limit */
  maxCostMicro?: number | undefined
  /** Pieces that are done twice, to find out whose results are wrong. Default: none */
  check?: CheckPlan | undefined
  /** When all should be done. No more providers are taken than that needs. Default: as soon as possible */
  doneBy?: number | undefined
}

export const MapState = {
  running: 'running',
  /** All pieces are over. Some may have failed. */
  completed: 'completed',
  /** Its user has stopped it. */
  stopped: 'stopped',
  /** Its program does not run. */
  failed: 'failed'
} as const
export type MapState = (typeof MapState)[keyof typeof MapState]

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
  /** Stands for all that decides about the result of a piece, except for its input. Absent in maps of 0.3.0, like `contents`. */
  identity?: string | undefined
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
    Pick<MapView, 'failures' | 'spentMicro' | 'checked' | 'redone' | 'wrongProviders'> & {
      state: Exclude<MapState, 'running'>
      reason: string
      at: number
    }
}

/** A provider that does pieces, or will. */
export interface WorkerView {
  job: string
  /** Empty until there is one. */
  provider: string
  /** As those of a service have it. `ready`: it does pieces. */
  state: string
  /** How many it has done since this node has started. */
  done: number
}

export interface MapView extends PieceCounts {
  name: string
  state: MapState
  /** Why it has ended. Empty if all pieces are done, or it runs. */
  reason: string
  /** What it waits for. Empty if for nothing. */
  note: string
  workers: WorkerView[]
  output: string
  openedAt: number
  endedAt?: number
  /** About how long the rest will take. Absent until some pieces are done. */
  leftMs?: number
  /** What it has cost so far, and about what the rest will cost, in millionths of a credit. */
  spentMicro: number
  leftMicro?: number
  /** How many results were compared with those of other providers since this node has started. */
  checked: number
  /** How many pieces were done anew because results of their providers were wrong. */
  redone: number
  /** Providers with wrong results, which do no more pieces. */
  wrongProviders: string[]
  /** The pieces that have failed, with the end of what they said. The first ones, if there are many. */
  failures: Array<{ piece: number; input: string; reason: string }>
  /** Likely mistakes in the inputs or the program, and workers that were given up. */
  warnings?: string[] | undefined
  /** What was not packed of the program's folder, and why. Only in the answer to a submission. */
  leftOut?: string[]
  /** About what the upload does contain, such as a password. */
  uploadWarnings?: string[] | undefined
  /** The rules that restrict its providers. Only in the answer to a submission. */
  restrictedBy?: string[]
  /** Grows with each change, so that `wait` can wait for the next one. */
  version: number
}
