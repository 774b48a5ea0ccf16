/** Tells whether two archives have the same files, so that a new modification time alone repeats no work. */
import { createHash } from 'node:crypto'
import { readTar } from './read-tar.ts'

/** The SHA-256 of the names, modes, link targets and contents in an archive that this node has packed. */
export async function digestOfContent(file: string): Promise<string> {
  const hash = createHash('sha256')
  await readTar(file, { maxUnpackedBytes: Infinity }, async ({ flag, path, target, mode, sizeBytes, content }) => {
    hash.update(JSON.stringify([flag, path, target, mode, sizeBytes]))
    for await (const piece of content()) hash.update(piece)
  })
  return hash.digest('hex')
}
