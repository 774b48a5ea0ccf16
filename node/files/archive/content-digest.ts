/** Compares archives by content, so that a changed mtime alone does not cause work to be repeated. */
import { createHash } from 'node:crypto'
import { trimPath } from './names.ts'
import { readTar, type TarEntry } from './read-tar.ts'

const LIMITS = { maxUnpackedBytes: Infinity }

/** Small files of an archive. */
export interface Substitutes {
  archive: string
  paths: readonly string[]
}

/**
 * The SHA-256 of the names, modes, link targets and contents in an archive that this node has packed. It omits
 * `.git`, so that a new commit of the same files repeats nothing.
 * @param excludedPaths paths to exclude from the digest
 * @param substitutes files that count as they are in another archive
 */
export async function digestOfContent(
  file: string,
  excludedPaths: ReadonlySet<string> = new Set(),
  substitutes?: Substitutes
): Promise<string> {
  const substituted = substitutes && (await readSubstitutes(substitutes))
  const hash = createHash('sha256')
  await readTar(file, LIMITS, async (entry) => {
    const path = trimPath(entry.path)
    if (excludedPaths.has(path) || path.split('/', 1)[0] === '.git') return
    for await (const part of substituted?.get(path) ?? hashedParts(entry)) hash.update(part)
  })
  return hash.digest('hex')
}

async function* hashedParts({ flag, path, target, mode, sizeBytes, content }: TarEntry): AsyncGenerator<Uint8Array> {
  yield Buffer.from(JSON.stringify([flag, path, target, mode, sizeBytes]))
  yield* content()
}

async function readSubstitutes({ archive, paths }: Substitutes): Promise<Map<string, Uint8Array[]>> {
  const parts = new Map<string, Uint8Array[]>()
  await readTar(archive, LIMITS, async (entry) => {
    if (!paths.includes(entry.path)) return
    parts.set(entry.path, await Array.fromAsync(hashedParts(entry), (part) => Buffer.from(part)))
  })
  return parts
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
