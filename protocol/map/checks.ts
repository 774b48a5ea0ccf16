/**
 * Spot-checks a map's results by rerunning pieces at other providers. A result is correct if two providers agree on it.
 * A provider with a wrong result gets no more work, and all of its pieces are redone.
 */
import type { Dispatcher } from './dispatcher.ts'
import { PiecePhase, type Pieces } from './pieces.ts'

/** The maximum number of results per piece, counting the original and its checks. */
export const MAX_RESULTS_PER_PIECE = 4
/** The multiplier on the check rate for a provider with no passed checks. */
const NEW_PROVIDER_FACTOR = 6
/** After this many passed checks, a provider's check rate is halved. */
const CHECKS_UNTIL_TRUSTED = 24
/** This many pieces without any agreement mean that the program is nondeterministic. */
const MAX_UNDECIDED = 3

export class Checks {
  readonly #pieces: Pieces
  readonly #dispatcher: Dispatcher
  /** The fraction of pieces that are checked, from 0 to 1. */
  readonly #checkRate: number
  /** For each piece being checked, the providers that have run it, in order. */
  readonly #providersByPiece = new Map<number, string[]>()
  /** The number of passed checks per provider. */
  readonly #passedChecks = new Map<string, number>()
  readonly #wrongProviders: Set<string>
  /** The number of pieces for which no two results agreed. */
  #undecided = 0

  /**
   * @param pieces must have slots for `MAX_RESULTS_PER_PIECE - 1` checks per piece
   * @param wrong providers whose results were wrong before
   */
  constructor(pieces: Pieces, dispatcher: Dispatcher, checkRate: number, wrong: Iterable<string> = []) {
    this.#pieces = pieces
    this.#dispatcher = dispatcher
    this.#checkRate = checkRate
    this.#wrongProviders = new Set(wrong)
  }

  /** Whether the program is nondeterministic, which makes checks useless. */
  get isNondeterministic(): boolean {
    return this.#undecided >= MAX_UNDECIDED && this.#undecided > this.#passedChecks.size
  }

  isWrong(provider: string): boolean {
    return this.#wrongProviders.has(provider)
  }

  /** Checks share one numbering with pieces: the nth check of a piece is `piece + n * count`. */
  isCheck(number: number): boolean {
    return number >= this.#pieces.count
  }

  pieceOf(check: number): number {
    return check % this.#pieces.count
  }

  /**
   * Decides whether to check a piece that a provider has just finished.
   * @param chance a random number from 0 to 1
   * @param related providers that may collude with it, such as those in the same IP network
   */
  begin(piece: number, provider: string, chance: number, related: readonly string[] = []): void {
    if (this.#checkRate === 0 || this.isNondeterministic) return
    const passedCount = this.#passedChecks.get(provider) ?? 0
    const factor = passedCount >= CHECKS_UNTIL_TRUSTED ? 0.5 : Math.max(1, NEW_PROVIDER_FACTOR / (1 + passedCount / 2))
    if (chance >= this.#checkRate * factor) return
    this.#providersByPiece.set(piece, [provider])
    this.#dispatcher.check(piece + this.#pieces.count, [provider, ...related])
  }

  /**
   * Records the result of a check.
   * @param matchingIndices the indices of the piece's earlier results that match it
   * @returns the providers that were wrong, whose pieces must be redone
   */
  recordResult(check: number, provider: string, matchingIndices: readonly number[]): string[] {
    this.#pieces.set(check, PiecePhase.none)
    const piece = this.pieceOf(check)
    const earlierProviders = this.#providersByPiece.get(piece)
    if (earlierProviders === undefined) return []
    const providers = [...earlierProviders, provider]
    if (matchingIndices.length === 0 && providers.length < MAX_RESULTS_PER_PIECE) {
      this.#providersByPiece.set(piece, providers)
      this.#dispatcher.check(piece + providers.length * this.#pieces.count, providers)
      return []
    }
    this.#providersByPiece.delete(piece)
    if (matchingIndices.length === 0) {
      this.#undecided += 1
      return []
    }
    const wrong = earlierProviders.filter((_, at) => !matchingIndices.includes(at))
    for (const one of providers)
      if (!wrong.includes(one)) this.#passedChecks.set(one, (this.#passedChecks.get(one) ?? 0) + 1)
    for (const one of wrong) this.#wrongProviders.add(one)
    return wrong
  }

  /** Cancels a piece's checks and queues it again. */
  reopen(piece: number): void {
    this.forget(piece)
    this.#dispatcher.reopen(piece)
  }

  /** Cancels a piece's checks. */
  forget(piece: number): void {
    this.#providersByPiece.delete(piece)
    for (let round = 1; round < MAX_RESULTS_PER_PIECE; round++)
      this.#pieces.set(piece + round * this.#pieces.count, PiecePhase.none)
  }

  /** Cancels all checks, for when no eligible provider is left. Returns their pieces. */
  forgetAll(): number[] {
    const pieces = [...this.#providersByPiece.keys()]
    for (const piece of pieces) this.forget(piece)
    return pieces
  }
}
