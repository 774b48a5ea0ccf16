/**
 * Spot-checks a map's results by rerunning pieces at other providers. A result is correct if two providers agree on it.
 * A provider with a wrong result gets no more work, and all of its pieces are redone.
 */
import type { Dispatcher } from './dispatcher.ts'
import { PiecePhase, type Pieces } from './pieces.ts'

/** The maximum number of results per piece, counting the original and its checks. */
export const MAX_OPINIONS = 4
/** The multiplier on the check rate for a provider with no passed checks. */
const NEW_PROVIDER_FACTOR = 6
/** After this many passed checks, a provider's check rate is halved. */
const CHECKS_UNTIL_TRUSTED = 24
/** This many pieces without any agreement mean that the program is nondeterministic. */
const MAX_UNDECIDED = 3

export class Checks {
  readonly #pieces: Pieces
  readonly #dispatcher: Dispatcher
  /** The share of pieces that are checked, from 0 to 1. */
  readonly #share: number
  /** For each piece being checked, the providers that have run it, in order. */
  readonly #opinions = new Map<number, string[]>()
  /** How often each provider has agreed with others. */
  readonly #agreed = new Map<string, number>()
  readonly #wrong: Set<string>
  #undecided = 0

  /**
   * @param pieces with room for `MAX_OPINIONS - 1` checks of each
   * @param wrong providers whose results were wrong before
   */
  constructor(pieces: Pieces, dispatcher: Dispatcher, share: number, wrong: Iterable<string> = []) {
    this.#pieces = pieces
    this.#dispatcher = dispatcher
    this.#share = share
    this.#wrong = new Set(wrong)
  }

  /** Whether the program is nondeterministic, which makes checks useless. */
  get isPointless(): boolean {
    return this.#undecided >= MAX_UNDECIDED && this.#undecided > this.#agreed.size
  }

  isWrong(provider: string): boolean {
    return this.#wrong.has(provider)
  }

  isCheck(number: number): boolean {
    return number >= this.#pieces.count
  }

  pieceOf(check: number): number {
    return check % this.#pieces.count
  }

  /**
   * Decides whether to check a piece that a provider has just finished.
   * @param chance a random number from 0 to 1
   * @param alike providers that may collude with it, such as those in the same IP network
   */
  begin(piece: number, provider: string, chance: number, alike: readonly string[] = []): void {
    if (this.#share === 0 || this.isPointless) return
    const agreed = this.#agreed.get(provider) ?? 0
    const factor = agreed >= CHECKS_UNTIL_TRUSTED ? 0.5 : Math.max(1, NEW_PROVIDER_FACTOR / (1 + agreed / 2))
    if (chance >= this.#share * factor) return
    this.#opinions.set(piece, [provider])
    this.#dispatcher.check(piece + this.#pieces.count, [provider, ...alike])
  }

  /**
   * Records the result of a check.
   * @param same the indices of the piece's earlier results that match it
   * @returns the providers that were wrong, whose pieces must be redone
   */
  answered(check: number, provider: string, same: readonly number[]): string[] {
    this.#pieces.set(check, PiecePhase.none)
    const piece = this.pieceOf(check)
    const before = this.#opinions.get(piece)
    if (before === undefined) return []
    const providers = [...before, provider]
    if (same.length === 0 && providers.length < MAX_OPINIONS) {
      this.#opinions.set(piece, providers)
      this.#dispatcher.check(piece + providers.length * this.#pieces.count, providers)
      return []
    }
    this.#opinions.delete(piece)
    if (same.length === 0) {
      this.#undecided += 1
      return []
    }
    const wrong = before.filter((_, at) => !same.includes(at))
    for (const one of providers) if (!wrong.includes(one)) this.#agreed.set(one, (this.#agreed.get(one) ?? 0) + 1)
    for (const one of wrong) this.#wrong.add(one)
    return wrong
  }

  /** Cancels a piece's checks and queues it again. */
  reopen(piece: number): void {
    this.forget(piece)
    this.#dispatcher.reopen(piece)
  }

  /** Cancels a piece's checks. */
  forget(piece: number): void {
    this.#opinions.delete(piece)
    for (let round = 1; round < MAX_OPINIONS; round++)
      this.#pieces.set(piece + round * this.#pieces.count, PiecePhase.none)
  }

  /** Cancels all checks, for when no eligible provider is left. */
  forgetAll(): void {
    for (const piece of this.#opinions.keys()) this.forget(piece)
  }
}
