/** What became of each piece. It is in the journal of the map, so that a restart or the same command later goes on from there. */
import { join } from 'node:path'
import { MAX_OPINIONS } from '../../../../protocol/map/checks.ts'
import { PiecePhase, Pieces } from '../../../../protocol/map/pieces.ts'
import { Journal } from '../../base/journal.ts'
import type { PieceList } from '../inputs/piece-list.ts'
import { PieceIndex } from './piece-index.ts'
import { CREDITS } from '../../../../protocol/payment/money.ts'
import type { Costs } from './costs.ts'

/** The last answer to a piece. */
export interface Outcome {
  piece: number
  /** 0 if it is done. Else it was set aside. */
  exit: number
  tookMs: number
  tries: number
  provider: string
  /** Where its standard output is in the file with all outputs. */
  offset: number
  bytes: number
  /** What it has written, as names in the folder for results. */
  files: string[]
  /** Identifies this answer in the record of written files. Absent if it has left none. */
  owner?: string | undefined
  /** Whether its files include what the program wrote before its loop over `swarm.pieces()`. */
  hasSetup?: boolean | undefined
}

/** A piece has its key, since another list of pieces may have it at another place. */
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
 * Lines that are no outcomes: pieces that were set aside are tried again, those that had written files are done again (0.3.0), what the
 * map has cost, whose results were wrong, or the key of a piece that is done again.
 */
type Note = ['retry'] | ['redo-files'] | ['spent', number, Costs?] | ['redo', string] | ['redo-piece', string]

/** Spreads the positions of pieces over all keys. */
const POSITION_STEP = 0x9e37_79b9_7f4a_7c15n

export interface OutcomesOptions {
  /** Whether a result holds only for a piece at the same position. */
  isNumbered: boolean
  /** The files of an answer that are still in the result folder, under their present names. */
  namesOf: (owner: string) => string[]
}

export class Outcomes {
  readonly pieces: Pieces
  /** Where the outputs end that the journal knows. */
  outputBytes = 0
  /** Providers whose results were wrong. */
  readonly wrongProviders = new Set<string>()
  #spent: Costs = { [CREDITS]: 0 }
  readonly #journal: Journal
  readonly #keys: BigUint64Array
  readonly #exits: Int16Array
  readonly #tookMs: Uint32Array
  /** 0 as long as a piece has no outcome. */
  readonly #tries: Uint16Array
  readonly #providers: Uint16Array
  readonly #offsets: Float64Array
  readonly #bytes: Float64Array
  #saved = 0
  readonly #owners = new Map<number, string>()
  /** The answers that have `hasSetup`, also those that no longer count. */
  readonly #setupOwners = new Set<string>()
  readonly #namesOf: OutcomesOptions['namesOf']
  readonly #providerNames: string[] = []

  /** @throws EntryError DAMAGED */
  constructor(
    dir: string,
    { count, keys }: Pick<PieceList, 'count' | 'keys'>,
    { isNumbered, namesOf }: OutcomesOptions
  ) {
    this.pieces = new Pieces(count, MAX_OPINIONS - 1)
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
    let at = 0
    this.#journal.replay('map', (line) => this.#replay(JSON.parse(line) as Entry[] | Note, at++, index))
  }

  /** Whether all pieces and checks are over, and their outcomes are on the disk. */
  get isComplete(): boolean {
    return this.#saved === this.pieces.count && this.pieces.total(PiecePhase.open) === 0
  }

  /** Undefined until it is on the disk. */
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

  /** The answers that have left files, in the order of the pieces. */
  get owners(): Array<{ piece: number; owner: string }> {
    return [...this.#owners].map(([piece, owner]) => ({ piece, owner })).sort((a, b) => a.piece - b.piece)
  }

  #filesOf(piece: number): string[] {
    const owner = this.#owners.get(piece)
    return owner === undefined ? [] : this.#namesOf(owner)
  }

  /** Resolves when they are on the disk. Their phases have changed already. */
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

  /** Opens the pieces again that were set aside. */
  retry(): void {
    if (this.pieces.total(PiecePhase.aside) === 0) return
    this.#note(['retry'])
    this.#reopen((piece) => this.pieces.phaseOf(piece) === PiecePhase.aside)
  }

  /** Files from before a loop go with the piece that returned them. If its input was removed, another piece has to return them. */
  redoForSetup(): void {
    const [key] = this.#keys
    if (key === undefined || this.#setupOwners.size === 0 || !this.isComplete) return
    if ([...this.#owners.values()].some((owner) => this.#setupOwners.has(owner))) return
    this.#note(['redo-piece', key.toString(36)])
    this.#reopenKey(key)
  }

  #reopenKey(key: bigint): void {
    this.#reopen((piece) => this.#keys[piece] === key)
  }

  /** All results of a provider are wrong. @returns the pieces that have to be done anew */
  redo(provider: string): number[] {
    this.#note(['redo', provider])
    return this.#forget(provider)
  }

  #forget(provider: string): number[] {
    this.wrongProviders.add(provider)
    return this.#reopen((piece) => this.of(piece)?.provider === provider)
  }

  get spent(): Costs {
    return this.#spent
  }

  set spent(costs: Costs) {
    if (JSON.stringify(costs) === JSON.stringify(this.#spent)) return
    // Releases up to 0.4.0 read only the credits.
    const { [CREDITS]: credits = 0, ...money } = costs
    this.#note(['spent', credits, money])
    this.#spent = costs
  }

  #note(note: Note): void {
    this.#journal.append(JSON.stringify(note))
  }

  #isDoneWithFiles(piece: number): boolean {
    return this.#owners.has(piece) && this.pieces.phaseOf(piece) === PiecePhase.done
  }

  /** @returns which pieces have no outcome any more */
  #reopen(suits: (piece: number) => boolean): number[] {
    const reopened: number[] = []
    for (let piece = 0; piece < this.pieces.count; piece++) {
      if (this.#tries[piece] === 0 || !suits(piece)) continue
      this.pieces.set(piece, PiecePhase.open)
      this.#tries[piece] = 0
      this.#saved -= 1
      this.#owners.delete(piece)
      reopened.push(piece)
    }
    return reopened
  }

  #replay(entries: Entry[] | Note, line: number, index: PieceIndex): void {
    if (entries[0] === 'retry') return void this.#reopen((piece) => this.pieces.phaseOf(piece) === PiecePhase.aside)
    if (entries[0] === 'redo-files') return void this.#reopen((piece) => this.#isDoneWithFiles(piece))
    if (entries[0] === 'redo') return void this.#forget(String(entries[1]))
    if (entries[0] === 'redo-piece') return this.#reopenKey(bigintOf(String(entries[1])))
    if (entries[0] === 'spent') return void (this.#spent = { [CREDITS]: Number(entries[1]), ...(entries[2] as Costs) })
    for (const [at, entry] of (entries as Entry[]).entries()) {
      const [key, exit, tookMs, tries, provider, offset, bytes, files = []] = entry
      const owner = ownerOf(entry, line, at)
      if (owner !== undefined && entry[9] === true) this.#setupOwners.add(owner)
      this.outputBytes = Math.max(this.outputBytes, offset + bytes)
      // A result whose files were removed, edited or replaced is done again.
      if (owner !== undefined && this.#namesOf(owner).length !== files.length) continue
      // Two pieces that are the same have a result each.
      const piece = index.find(bigintOf(key), (one) => this.pieces.phaseOf(one) === PiecePhase.open)
      if (piece === undefined) continue
      this.#set({ piece, exit, tookMs, tries, provider, offset, bytes, files, owner })
      this.pieces.set(piece, exit === 0 ? PiecePhase.done : PiecePhase.aside)
    }
  }

  #set({ piece, exit, tookMs, tries, provider, offset, bytes, owner }: Outcome): void {
    let at = this.#providerNames.indexOf(provider)
    if (at < 0) at = this.#providerNames.push(provider) - 1
    this.#exits[piece] = exit
    this.#tookMs[piece] = tookMs
    if (this.#tries[piece] === 0) this.#saved += 1
    this.#tries[piece] = Math.max(1, tries)
    this.#providers[piece] = at
    this.#offsets[piece] = offset
    this.#bytes[piece] = bytes
    if (owner !== undefined) this.#owners.set(piece, owner)
    else this.#owners.delete(piece)
    this.outputBytes = Math.max(this.outputBytes, offset + bytes)
  }
}

/** In journals of 0.3.0, the place of an entry identifies its answer. */
function ownerOf(entry: Entry, line: number, at: number): string | undefined {
  return entry[8] ?? (entry[7] === undefined ? undefined : `${line}:${at}`)
}

/** The answer that wrote each file last, by the file's name. @throws EntryError DAMAGED */
export function filesInJournal(dir: string): Map<string, string> {
  const owners = new Map<string, string>()
  let line = -1
  new Journal(join(dir, 'journal')).replay('map', (text) => {
    const entries = JSON.parse(text) as Entry[] | Note
    line += 1
    if (typeof entries[0] === 'string') return
    for (const [at, entry] of (entries as Entry[]).entries())
      for (const name of entry[7] ?? []) owners.set(name, ownerOf(entry, line, at) ?? '')
  })
  return owners
}

/** The reverse of `toString(36)`. */
function bigintOf(text: string): bigint {
  let value = 0n
  for (const digit of text) value = value * 36n + BigInt(Number.parseInt(digit, 36))
  return value
}
