/** Compares archives by content, so that a changed mtime alone does not cause work to be repeated. */
import { createHash } from 'node:crypto'
import { trimPath } from './names.ts'
import { readTar } from './read-tar.ts'

const LIMITS = { maxUnpackedBytes: Infinity }

/**
 * The SHA-256 of the names, modes, link targets and contents in an archive that this node has packed. It omits
 * `.git`, so that a new commit of the same files repeats nothing.
 * @param excludedPaths paths to exclude from the digest
 */
export async function digestOfContent(file: string, excludedPaths: ReadonlySet<string> = new Set()): Promise<string> {
  const hash = createHash('sha256')
  await readTar(file, LIMITS, async ({ flag, path, target, mode, sizeBytes, content }) => {
    if (excludedPaths.has(trimPath(path)) || trimPath(path).split('/', 1)[0] === '.git') return
    hash.update(JSON.stringify([flag, path, target, mode, sizeBytes]))
    for await (const chunk of content()) hash.update(chunk)
  })
  return hash.digest('hex')
}

/** The paths that only one of two archives has, or whose content differs. */
export async function changedFiles(oldArchive: string, newArchive: string): Promise<string[]> {
  const oldDigests = await digestsByPath(oldArchive)
  const newDigests = await digestsByPath(newArchive)
  return [...new Set([...oldDigests.keys(), ...newDigests.keys()])].filter(
    (path) => oldDigests.get(path) !== newDigests.get(path)
  )
}

async function digestsByPath(file: string): Promise<Map<string, string>> {
  const digests = new Map<string, string>()
  await readTar(file, LIMITS, async ({ path, content }) => {
    const hash = createHash('sha256')
    for await (const chunk of content()) hash.update(chunk)
    digests.set(path, hash.digest('hex'))
  })
  return digests
}
