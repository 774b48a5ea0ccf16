/** Which container images may run on a machine, as its owner says it. */
import { ANY_IMAGE, NO_IMAGE } from '../../../protocol/fit/image.ts'
import { REGISTRY_PATTERN } from '../../../protocol/messages/shape.ts'
import { commaList } from '../text/comma-list.ts'

export const IMAGES = 'on, off, or a list of allowed registries, like docker.io,ghcr.io'

/**
 * The words of such a text, or undefined if it is none. `off` stands alone. `on` beside registries means all others too: one in
 * the owner's own network has to be named.
 */
export function parseImages(text: string): string[] | undefined {
  const words = commaList(text.toLowerCase())
  if (words.length === 1 && words[0] === NO_IMAGE) return words
  return words.length > 0 && words.every((word) => word === ANY_IMAGE || isRegistry(word)) ? words : undefined
}

/** A name without a dot would be a mistyped word. A registry without encryption has `http://` before its name. */
function isRegistry(word: string): boolean {
  const host = word.replace(/^https?:\/\//, '')
  return REGISTRY_PATTERN.test(host) && (/[.:]/.test(host) || host === 'localhost')
}
