/** The `images` setting: which container images may run on a machine. */
import { ANY_IMAGE, NO_IMAGE } from '../../../protocol/fit/image.ts'
import { REGISTRY_PATTERN } from '../../../protocol/messages/shape.ts'
import { commaList } from '../text/comma-list.ts'

export const IMAGES = 'on, off, or a list of allowed registries, like docker.io,ghcr.io'

/**
 * Returns the setting's entries, or undefined if it is invalid. `off` must be the only entry. `on` can be combined with
 * registries, because one in the owner's own network must be listed explicitly.
 */
export function parseImages(text: string): string[] | undefined {
  const entries = commaList(text.toLowerCase())
  if (entries.length === 1 && entries[0] === NO_IMAGE) return entries
  return entries.length > 0 && entries.every((entry) => entry === ANY_IMAGE || isRegistry(entry)) ? entries : undefined
}

/** A name without a dot or a port is probably a mistyped keyword. A registry without TLS is prefixed with `http://`. */
function isRegistry(entry: string): boolean {
  const host = entry.replace(/^https?:\/\//, '')
  return REGISTRY_PATTERN.test(host) && (/[.:]/.test(host) || host === 'localhost')
}
