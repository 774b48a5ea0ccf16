/** The states of a map's pieces. A map can have a million of them, so each takes only a few bytes. */

/** A piece's state. Changes from `open` are journaled. */
export const PiecePhase = {
  /** Not finished yet. */
  open: 0,
  done: 1,
  /** Set aside: it has failed too often to be retried. */
  aside: 2,
  /** An unused slot for a check (a rerun that verifies a result). */
  none: 3
} as const
export type PiecePhase = (typeof PiecePhase)[keyof typeof PiecePhase]

export class Pieces {
  /** The number of pieces. Checks are numbered from `count` upward. */
  readonly count: number
  readonly #phases: Uint8Array
  readonly #totals = [0, 0, 0, 0]

  /** @param checks the maximum number of checks per piece */
  constructor(count: number, checks = 0) {
    this.count = count
    this.#phases = new Uint8Array((1 + checks) * count).fill(PiecePhase.none, count)
    this.#totals[PiecePhase.open] = count
    this.#totals[PiecePhase.none] = checks * count
  }

  phaseOf(piece: number): PiecePhase {
    return this.#phases[piece] as PiecePhase
  }

  total(phase: PiecePhase): number {
    return this.#totals[phase] ?? 0
  }

  set(piece: number, phase: PiecePhase): void {
    this.#totals[this.phaseOf(piece)] = this.total(this.phaseOf(piece)) - 1
    this.#totals[phase] = this.total(phase) + 1
    this.#phases[piece] = phase
  }
}
