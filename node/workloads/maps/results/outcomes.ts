/**
 * The outcome of each piece. Outcomes are stored in the map's journal, so that a restart or a re-run can resume from
 * them. A piece's phase is `open` while it has to be run, `done` if it succeeded, and `aside` if it failed. An `owner`
 * is the ID of a result that has files.
 */
import { join } from 'node:path'
import { MAX_RESULTS_PER_PIECE } from '../../../../protocol/map/checks.ts'
import { PiecePhase, Pieces } from '../../../../protocol/map/pieces.ts'
import { Journal } from '../../base/journal.ts'
import type { PieceList } from '../inputs/piece-list.ts'
import { PieceIndex } from './piece-index.ts'
import { CREDITS } from '../../../../protocol/payment/money.ts'
import type { Costs } from './costs.ts'

/** A piece's most recent result. */
export interface Outcome {
  piece: number
  /** The exit code. Anything but 0 means that the piece failed. */
  exit: number
  tookMs: number
  tries: number
  provider: string
  /** The position of its stdout in the file that holds all outputs. */
  offset: number
  bytes: number
  /** The files that it wrote, relative to the result directory. */
  files: string[]
  /** This result's ID in the manifest of written files. Absent if it has no files. */
  owner?: string | undefined
  /** Whether its files include those that the program wrote before its loop over `swarm.pieces()`. */
  hasSetup?: boolean | undefined
}

/** An outcome in the journal. It identifies the piece by key, because its position may differ in a later run. */
type Entry = [
  key: string,
  exit: number,
  tookMs: number,
  tries: number,
  provider: string,
  offset: number,
  bytes: number,
  files?: string[],
  owner?: string,
  hasSetup?: boolean
]
/**
 * The other journal lines. `retry`: retry the failed pieces. `spent`: the cost so far, in credits and in money. `redo`:
 * redo a wrong provider's pieces. `redo-piece`: redo the piece with this key.
 */
type ControlEntry = ['retry'] | ['spent', number, Costs?] | ['redo', string] | ['redo-piece', string]

/** A multiplier that mixes a piece's position into its 64-bit key. */
const POSITION_STEP = 0x9e37_79b9_7f4a_7c15n

export interface OutcomesOptions {
  /** Whether a result is valid only for a piece at the same position. */
  isNumbered: boolean
  /** The current names of a result's files that are still in the result directory. */
  namesOf: (owner: string) => string[]
}

export class Outcomes {
  readonly pieces: Pieces
  /** The end offset of the outputs that the journal refers to. */
  outputBytes = 0
  /** Providers whose results were wrong. */
  readonly wrongProviders = new Set<string>()
  #spent: Costs = { [CREDITS]: 0 }
  readonly #journal: Journal
  readonly #keys: BigUint64Array
  readonly #exits: Int16Array
  readonly #tookMs: Uint32Array
  /** 0 until a piece has an outcome. */
  readonly #tries: Uint16Array
  readonly #providers: Uint16Array
  readonly #offsets: Float64Array
  readonly #bytes: Float64Array
  #savedCount = 0
  readonly #owners = new Map<number, string>()
  /** The IDs of results with `hasSetup`, including those that are no longer used. */
  readonly #setupOwners = new Set<string>()
  readonly #namesOf: OutcomesOptions['namesOf']
  readonly #providerNames: string[] = []

  /** @throws WorkloadError DAMAGED */
  constructor(
    dir: string,
    { count, keys }: Pick<PieceList, 'count' | 'keys'>,
    { isNumbered, namesOf }: OutcomesOptions
  ) {
    this.pieces = new Pieces(count, MAX_RESULTS_PER_PIECE - 1)
    this.#keys = isNumbered ? keys.map((key, piece) => key + BigInt(piece + 1) * POSITION_STEP) : keys
    this.#namesOf = namesOf
    this.#exits = new Int16Array(count)
    this.#tookMs = new Uint32Array(count)
    this.#tries = new Uint16Array(count)
    this.#providers = new Uint16Array(count)
    this.#offsets = new Float64Array(count)
    this.#bytes = new Float64Array(count)
    this.#journal = new Journal(join(dir, 'journal'))
    const index = new PieceIndex(this.#keys)
    this.#journal.replay('map', (line) => this.#replay(JSON.parse(line) as Entry[] | ControlEntry, index))
  }

  /** Whether all pieces and checks (re-runs that verify a result) have finished, and their outcomes are on disk. */
  get isComplete(): boolean {
    return this.#savedCount === this.pieces.count && this.pieces.total(PiecePhase.open) === 0
  }

  /** A piece's outcome. Undefined until it has been saved. */
  of(piece: number): Outcome | undefined {
    if (this.#tries[piece] === 0) return undefined
    return {
      piece,
      exit: this.#exits[piece] ?? 0,
      tookMs: this.#tookMs[piece] ?? 0,
      tries: this.#tries[piece] ?? 0,
      provider: this.#providerNames[this.#providers[piece] ?? 0] ?? '',
      offset: this.#offsets[piece] ?? 0,
      bytes: this.#bytes[piece] ?? 0,
      files: this.#filesOf(piece)
    }
  }

  /** The IDs of the results that have files, in piece order. */
  get owners(): Array<{ piece: number; owner: string }> {
    return [...this.#owners].map(([piece, owner]) => ({ piece, owner })).sort((a, b) => a.piece - b.piece)
  }

  #filesOf(piece: number): string[] {
    const owner = this.#owners.get(piece)
    return owner === undefined ? [] : this.#namesOf(owner)
  }

  /** Writes outcomes to the journal synchronously. The pieces' phases have already been updated. */
  save(outcomes: readonly Outcome[]): void {
    const entries = outcomes.map((outcome): Entry => {
      const { piece, exit, tookMs, tries, provider, offset, bytes, files, owner, hasSetup } = outcome
      const key = (this.#keys[piece] ?? 0n).toString(36)
      const entry = [key, exit, tookMs, tries, provider, offset, bytes] as const
      if (owner === undefined) return [...entry]
      return hasSetup === true ? [...entry, files, owner, true] : [...entry, files, owner]
    })
    this.#journal.append(JSON.stringify(entries))
    for (const outcome of outcomes) this.#set(outcome)
  }

  /** Reopens the failed pieces. */
  retry(): void {
    if (this.pieces.total(PiecePhase.aside) === 0) return
    this.#appendControl(['retry'])
    this.#reopen((piece) => this.pieces.phaseOf(piece) === PiecePhase.aside)
  }

  /**
   * Files that the program writes before its loop over `swarm.pieces()` belong to the piece that returned them. If that
   * piece's input was removed, this redoes the first piece to get them again.
   */
  redoForSetup(): void {
    const [key] = this.#keys
    if (key === undefined || this.#setupOwners.size === 0 || !this.isComplete) return
    if ([...this.#owners.values()].some((owner) => this.#setupOwners.has(owner))) return
    this.#appendControl(['redo-piece', key.toString(36)])
    this.#reopenKey(key)
  }

  #reopenKey(key: bigint): void {
    this.#reopen((piece) => this.#keys[piece] === key)
  }

  /** Discards all results of a wrong provider. @returns the pieces that must be redone */
  redo(provider: string): number[] {
    this.#appendControl(['redo', provider])
    return this.#discardProvider(provider)
  }

  #discardProvider(provider: string): number[] {
    this.wrongProviders.add(provider)
    return this.#reopen((piece) => this.of(piece)?.provider === provider)
  }

  get spent(): Costs {
    return this.#spent
  }

  set spent(costs: Costs) {
    if (JSON.stringify(costs) === JSON.stringify(this.#spent)) return
    const { [CREDITS]: credits = 0, ...money } = costs
    this.#appendControl(['spent', credits, money])
    this.#spent = costs
  }

  #appendControl(controlEntry: ControlEntry): void {
    this.#journal.append(JSON.stringify(controlEntry))
  }

  /** Discards the outcomes of the matching pieces. @returns those pieces */
  #reopen(predicate: (piece: number) => boolean): number[] {
    const reopened: number[] = []
    for (let piece = 0; piece < this.pieces.count; piece++) {
      if (this.#tries[piece] === 0 || !predicate(piece)) continue
      this.pieces.set(piece, PiecePhase.open)
      this.#tries[piece] = 0
      this.#savedCount -= 1
      this.#owners.delete(piece)
      reopened.push(piece)
    }
    return reopened
  }

  #replay(entries: Entry[] | ControlEntry, index: PieceIndex): void {
    if (entries[0] === 'retry') return void this.#reopen((piece) => this.pieces.phaseOf(piece) === PiecePhase.aside)
    if (entries[0] === 'redo') return void this.#discardProvider(String(entries[1]))
    if (entries[0] === 'redo-piece') return this.#reopenKey(bigintOf(String(entries[1])))
    if (entries[0] === 'spent') return void (this.#spent = { [CREDITS]: Number(entries[1]), ...(entries[2] as Costs) })
    for (const entry of entries as Entry[]) {
      const [key, exit, tookMs, tries, provider, offset, bytes, files = [], owner, hasSetup] = entry
      if (owner !== undefined && hasSetup === true) this.#setupOwners.add(owner)
      this.outputBytes = Math.max(this.outputBytes, offset + bytes)
      // A piece is redone if its files were removed, edited or replaced.
      if (owner !== undefined && this.#namesOf(owner).length !== files.length) continue
      // Identical pieces share a key, but each needs its own result.
      const piece = index.find(bigintOf(key), (one) => this.pieces.phaseOf(one) === PiecePhase.open)
      if (piece === undefined) continue
      this.#set({ piece, exit, tookMs, tries, provider, offset, bytes, files, owner })
      this.pieces.set(piece, exit === 0 ? PiecePhase.done : PiecePhase.aside)
    }
  }

  #set({ piece, exit, tookMs, tries, provider, offset, bytes, owner }: Outcome): void {
    let providerIndex = this.#providerNames.indexOf(provider)
    if (providerIndex < 0) providerIndex = this.#providerNames.push(provider) - 1
    this.#exits[piece] = exit
    this.#tookMs[piece] = tookMs
    if (this.#tries[piece] === 0) this.#savedCount += 1
    this.#tries[piece] = Math.max(1, tries)
    this.#providers[piece] = providerIndex
    this.#offsets[piece] = offset
    this.#bytes[piece] = bytes
    if (owner !== undefined) this.#owners.set(piece, owner)
    else this.#owners.delete(piece)
    this.outputBytes = Math.max(this.outputBytes, offset + bytes)
  }
}

/** Maps each file name to the ID of the result that wrote it last. @throws WorkloadError DAMAGED */
export function filesInJournal(dir: string): Map<string, string> {
  const owners = new Map<string, string>()
  new Journal(join(dir, 'journal')).replay('map', (text) => {
    const entries = JSON.parse(text) as Entry[] | ControlEntry
    if (typeof entries[0] === 'string') return
    for (const entry of entries as Entry[]) for (const name of entry[7] ?? []) owners.set(name, entry[8] ?? '')
  })
  return owners
}

/** The inverse of `toString(36)`. */
function bigintOf(text: string): bigint {
  let value = 0n
  for (const digit of text) value = value * 36n + BigInt(Number.parseInt(digit, 36))
  return value
}
