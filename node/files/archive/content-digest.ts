/** Compares archives by their files, so that a new modification time alone repeats no work. */
import { createHash } from 'node:crypto'
import { trimPath } from './names.ts'
import { readTar } from './read-tar.ts'

const LIMITS = { maxUnpackedBytes: Infinity }

/**
 * The SHA-256 of the names, modes, link targets and contents in an archive that this node has packed.
 * @param without paths of entries that count as if they had not been packed
 */
export async function digestOfContent(file: string, without: ReadonlySet<string> = new Set()): Promise<string> {
  const hash = createHash('sha256')
  await readTar(file, LIMITS, async ({ flag, path, target, mode, sizeBytes, content }) => {
    if (without.has(trimPath(path))) return
    hash.update(JSON.stringify([flag, path, target, mode, sizeBytes]))
    for await (const piece of content()) hash.update(piece)
  })
  return hash.digest('hex')
}

/** The paths that only one of two archives has, or whose content differs. */
export async function changedFiles(before: string, after: string): Promise<string[]> {
  const old = await digestsByPath(before)
  const fresh = await digestsByPath(after)
  return [...new Set([...old.keys(), ...fresh.keys()])].filter((path) => old.get(path) !== fresh.get(path))
}

async function digestsByPath(file: string): Promise<Map<string, string>> {
  const digests = new Map<string, string>()
  await readTar(file, LIMITS, async ({ path, content }) => {
    const hash = createHash('sha256')
    for await (const piece of content()) hash.update(piece)
    digests.set(path, hash.digest('hex'))
  })
  return digests
}
