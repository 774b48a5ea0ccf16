/** Resolves a symlink from a provider against the user's local files, whose own symlinks may point anywhere. */
import { readlink } from 'node:fs/promises'
import { nameOf, pathIn } from '../archive/byte-names.ts'

/** The same limit as in Linux. */
const MAX_LINKS = 40

/**
 * Returns the link's final target, relative to `dir`. Returns undefined if resolution leaves `dir` at any point, or
 * loops.
 * @param incoming the targets of the symlinks that are about to be created, keyed by path
 */
export async function resolveLinkWithin(
  dir: string,
  link: string,
  incoming: ReadonlyMap<string, string>
): Promise<string | undefined> {
  const resolvedParts: string[] = []
  const remainingParts: string[] = link.split('/')
  let linksFollowed = 0
  for (let name = remainingParts.shift(); name !== undefined; name = remainingParts.shift()) {
    if (name === '..' && resolvedParts.pop() === undefined) return undefined
    if (['', '.', '..'].includes(name)) continue
    const path = [...resolvedParts, name].join('/')
    const target = incoming.get(path) ?? (await readlink(pathIn(dir, path), 'buffer').then(nameOf, () => undefined))
    if (target === undefined) resolvedParts.push(name)
    else if (target.startsWith('/') || ++linksFollowed > MAX_LINKS) return undefined
    else remainingParts.unshift(...target.split('/'))
  }
  return resolvedParts.join('/') || '.'
}
