/** Follows a provider's link as it would resolve among the user's own files, whose links may lead anywhere. */
import { readlink } from 'node:fs/promises'
import { nameOf, pathIn } from '../../../files/archive/byte-names.ts'

/** As many as Linux follows. */
const MAX_LINKS = 40

/**
 * Where a link would end, relative to `dir`. Undefined if it leaves `dir` on the way, or loops.
 * @param incoming the targets of the links that are about to be placed, by their paths
 */
export async function endOfLink(
  dir: string,
  link: string,
  incoming: ReadonlyMap<string, string>
): Promise<string | undefined> {
  const done: string[] = []
  const rest: string[] = link.split('/')
  let followed = 0
  for (let name = rest.shift(); name !== undefined; name = rest.shift()) {
    if (name === '..' && done.pop() === undefined) return undefined
    if (['', '.', '..'].includes(name)) continue
    const path = [...done, name].join('/')
    const target = incoming.get(path) ?? (await readlink(pathIn(dir, path), 'buffer').then(nameOf, () => undefined))
    if (target === undefined) done.push(name)
    else if (target.startsWith('/') || ++followed > MAX_LINKS) return undefined
    else rest.unshift(...target.split('/'))
  }
  return done.join('/') || '.'
}
