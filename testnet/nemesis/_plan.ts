/** Draws a trial from a seed. Neighboring seeds form a round, whose jobs run together and share their faults. */
import { createRng, type Rng } from '../../protocol/rng.ts'
import { FILES, type Program, type ProgramName, PROGRAMS, SINGLE } from './_programs.ts'

const OUTAGES = ['kill', 'cut', 'hang'] as const
export type FaultKind = (typeof OUTAGES)[number] | 'pause' | 'reclaim'
/** The `successor` replaces a lost lead, and has its fault while it restores the files. */
export type Fault = [kind: FaultKind, target: 'lead' | 'worker' | 'successor' | 'requester' | 'host']
/**
 * A job among friends without `--min-nodes` fails, and its user applies the result and repeats the command. The crashed
 * provider comes back at once, between the job's end and the apply, or only after the apply.
 */
export type Rerun = 'back at once' | 'back late' | 'from backup'
/** The providers' sandbox. `paid` and `deputy` have the full one. With `deputy`, a `host` runs the requester's deputy. */
export type Setup = 'full' | 'paid' | 'userns' | 'process' | 'deputy'

export interface Trial {
  seed: number
  round: number
  setup: Setup
  faults: Fault[]
  rerun: Rerun | undefined
  name: ProgramName
  program: Program
  stepMs: number
  /** How often the program reports progress before each backup that a fault waits for. */
  reports: number
}

const SINGLES = Object.keys(SINGLE) as ProgramName[]
const RANKS: ProgramName[] = ['ranks-own-files', 'ranks-one-name', 'ranks-shared']
const COPIES: ProgramName[] = ['ranks-copies', 'ranks-one-name']
const STATEFUL = Object.keys(FILES) as ProgramName[]
const PLAIN: ProgramName[] = ['open-csv', 'consumed-inputs', 'sqlite']

/** Hangs are rare, because it takes a minute to detect one. */
const ROUNDS: Array<[Setup, ProgramName[], ...Fault[]]> = [
  // Seeds 1 to 90.
  ['full', SINGLES, ['kill', 'lead']],
  ['full', RANKS, ['kill', 'worker']],
  ['full', SINGLES, ['pause', 'lead'], ['cut', 'lead']],
  ['full', RANKS, ['cut', 'lead'], ['pause', 'worker']],
  ['full', SINGLES, ['kill', 'requester'], ['reclaim', 'lead']],
  ['full', RANKS, ['hang', 'worker']],
  ['full', RANKS, ['cut', 'requester'], ['reclaim', 'worker']],
  ['full', RANKS, ['hang', 'requester'], ['pause', 'lead']],
  ['paid', SINGLES, ['hang', 'lead']],
  ['paid', RANKS, ['kill', 'lead']],
  ['userns', SINGLES, ['cut', 'lead']],
  // An ordinary user may lack /dev/fuse, and the process sandbox cannot share a directory.
  ['userns', COPIES, ['kill', 'lead']],
  ['process', SINGLES, ['kill', 'lead'], ['kill', 'lead']],
  ['process', COPIES, ['cut', 'worker']],
  ['full', ['ray-tasks'], ['kill', 'worker'], ['kill', 'lead']],
  ['full', ['ray-tasks'], ['cut', 'worker']],
  ['full', ['ray-tasks'], ['kill', 'worker']],
  ['full', ['ray-tasks'], ['pause', 'lead']],
  ['full', ['ray-tasks'], ['kill', 'lead']],
  ['full', ['ray-data'], ['pause', 'lead']],
  ['full', ['ray-data'], ['kill', 'lead']],
  ['full', ['ray-tune'], ['kill', 'lead']],
  ['full', ['trainer'], ['kill', 'lead']],
  ['full', ['trainer'], ['cut', 'worker']],
  ['deputy', SINGLES.slice(0, 4), ['kill', 'host'], ['kill', 'lead']],
  ['deputy', RANKS, ['cut', 'host'], ['kill', 'worker']],
  ['deputy', SINGLES.slice(5), ['hang', 'host'], ['pause', 'lead']],
  // Seeds 91 to 170, with the reruns below, have only cheap programs and large rounds.
  ['full', [...STATEFUL, 'outgrown-array', 'four-writers'], ['kill', 'lead'], ['pause', 'lead']],
  ['full', [...STATEFUL.slice(3, 8), 'large-jsonl', 'restless'], ['kill', 'lead'], ['kill', 'successor']],
  ['full', ['ranks-markers', ...RANKS], ['kill', 'worker']],
  ['process', [...STATEFUL.slice(6), 'open-shard'], ['kill', 'lead']]
]
const RERUNS: Array<[Rerun, ProgramName[], Fault]> = [
  ['from backup', [...STATEFUL, ...PLAIN], ['kill', 'lead']],
  ['back at once', [...STATEFUL, ...PLAIN], ['kill', 'lead']],
  ['back late', [...STATEFUL.slice(0, 6), ...PLAIN], ['kill', 'lead']],
  ['from backup', ['ranks-own-files'], ['kill', 'worker']]
]
const TABLE = [
  ...ROUNDS.map(([setup, names, ...faults]) => ({ setup, names, faults, rerun: undefined })),
  ...RERUNS.map(([rerun, names, fault]) => ({ setup: 'full' as const, names, faults: [fault], rerun }))
]
const ROWS = TABLE.flatMap(({ names, ...row }, round) => names.map((name) => ({ ...row, round, name })))

/** Later seeds repeat the table with other timing, and with random faults unless a round needs its crash. */
export function drawTrial(seed: number): Trial {
  const row = ROWS[(seed - 1) % ROWS.length]!
  const program: Program = PROGRAMS[row.name]
  const round = row.round + Math.floor((seed - 1) / ROWS.length) * TABLE.length
  const isFixed =
    seed <= ROWS.length || row.rerun !== undefined || row.faults.some(([, target]) => target === 'successor')
  const faults = isFixed ? row.faults : drawFaults(createRng(round).fork('faults'), row.setup, program)
  const rng = createRng(seed).fork('nemesis')
  // The steps must also outlast the wait for a default backup.
  const stepMs = (program.stepMs + rng.below(program.stepMs)) * (row.rerun === undefined ? 1 : 2)
  return { ...row, seed, round, faults, program, stepMs, reports: 3 + rng.below(4) }
}

export function describeTrial({ name, setup, rerun }: Trial, faults: Fault[]): string {
  return [name, setup, ...faults.map((fault) => fault.join(' ')), ...(rerun ? [`rerun: ${rerun}`] : [])].join(', ')
}

function drawFaults(rng: Rng, setup: Setup, { nodes }: Program): Fault[] {
  const pick = <T>(items: readonly T[]): T => items[rng.below(items.length)]!
  // With a weaker sandbox, the requester counts as the owner, whose jobs are not reclaimed.
  const kinds: FaultKind[] = [...OUTAGES, 'pause', setup === 'userns' || setup === 'process' ? 'pause' : 'reclaim']
  const loss = (): Fault => [pick(kinds), rng.below(nodes) === 0 ? 'lead' : 'worker']
  const manager = setup === 'deputy' ? 'host' : 'requester'
  return [...pick<Fault[]>([[], [loss()], [[pick(OUTAGES), manager]]]), loss()]
}
