/**
 * Remembers which replica last had a prompt with the same beginning. Engines keep what they computed for a beginning, so that
 * replica answers much sooner. The text is compared and not its tokens, which works with every engine.
 */
import { hash } from 'node:crypto'
import { RecentMap } from '../../../core/recent-map.ts'

const BLOCK_CHARS = 256
/** Longer prompts are compared by so many blocks. What follows hardly ever repeats. */
const MAX_BLOCKS = 128
const MAX_KNOWN = 50_000

export class Prefixes {
  /** By the digest of everything up to the end of a block: the replica's id. */
  readonly #known = new RecentMap<string, string>(MAX_KNOWN)

  /** The replica that had the longest beginning of this text. */
  find(digests: readonly string[]): string | undefined {
    const longest = digests.findLast((digest) => this.#known.has(digest))
    return longest === undefined ? undefined : this.#known.get(longest)
  }

  remember(digests: readonly string[], replica: string): void {
    for (const digest of digests) this.#known.set(digest, replica)
  }
}

/** The digests of a text that is only read if somebody asks for them. */
export function digestsLater(text: () => string): () => readonly string[] {
  let digests: readonly string[] | undefined
  return () => (digests ??= digestsOf(text()))
}

/** A digest for each whole block of the text, of everything up to its end. */
export function digestsOf(text: string): string[] {
  const count = Math.min(MAX_BLOCKS, Math.floor(text.length / BLOCK_CHARS))
  const digests: string[] = []
  for (let at = 0; at < count; at++)
    digests.push(
      hash('sha1', (digests.at(-1) ?? '') + text.slice(at * BLOCK_CHARS, (at + 1) * BLOCK_CHARS), 'base64url')
    )
  return digests
}
