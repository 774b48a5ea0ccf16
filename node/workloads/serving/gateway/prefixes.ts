/**
 * Remembers which replica last served a prompt with the same prefix. Engines cache prefixes, so that replica responds
 * much faster. Prefixes are compared as text instead of tokens, which works with every engine.
 */
import { hash } from 'node:crypto'
import { RecentMap } from '../../../core/recent-map.ts'

const BLOCK_CHARS = 256
/** Only this many blocks of a prompt are compared. The text after them rarely repeats. */
const MAX_BLOCKS = 128
const MAX_PREFIXES = 50_000

export class Prefixes {
  /** Replica IDs, keyed by the digest of a prefix that ends at a block boundary. */
  readonly #replicaByDigest = new RecentMap<string, string>(MAX_PREFIXES)

  /** The replica that served the longest matching prefix. */
  find(digests: readonly string[]): string | undefined {
    const longest = digests.findLast((digest) => this.#replicaByDigest.has(digest))
    return longest === undefined ? undefined : this.#replicaByDigest.get(longest)
  }

  remember(digests: readonly string[], replica: string): void {
    for (const digest of digests) this.#replicaByDigest.set(digest, replica)
  }
}

/** Returns a function that reads the text and computes its digests on first use. */
export function lazyDigests(text: () => string): () => readonly string[] {
  let digests: readonly string[] | undefined
  return () => (digests ??= digestsOf(text()))
}

/** One digest per complete block, covering the text up to the end of that block. */
export function digestsOf(text: string): string[] {
  const count = Math.min(MAX_BLOCKS, Math.floor(text.length / BLOCK_CHARS))
  const digests: string[] = []
  for (let at = 0; at < count; at++)
    digests.push(
      hash('sha1', (digests.at(-1) ?? '') + text.slice(at * BLOCK_CHARS, (at + 1) * BLOCK_CHARS), 'base64url')
    )
  return digests
}
