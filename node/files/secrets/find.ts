/** Finds the secrets in what the packer and the dataset library do not read: single files, and finished archives. */
import { closeSync, openSync, readSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { pacer } from '../../core/disk/file-calls.ts'
import { RecentMap } from '../../core/recent-map.ts'
import { bytesOf } from '../archive/byte-names.ts'
import { stampOf } from '../archive/pack-cache.ts'
import { createSettledCheck } from '../settled.ts'
import { type Finding, SecretSearch, type Secrets } from '../archive/secret-search.ts'
import { filesAt, skipUnreachable } from '../data/disk-files.ts'

/** The first read shows whether a file is text. */
const FIRST_READ_BYTES = 16 << 10
const CHUNK_BYTES = 1 << 20
const MAX_CACHED = 100_000

/** By stamp. */
const searched = new RecentMap<string, { secrets: Secrets | undefined }>(MAX_CACHED)

/** Searches the files at or below these paths. One that cannot be read cannot be uploaded either, and is skipped. */
export async function searchPaths(paths: readonly string[]): Promise<Finding[]> {
  const findings: Finding[] = []
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES)
  const isSettled = createSettledCheck(Date.now())
  const pause = pacer()
  const visit = async (file: string): Promise<void> => {
    await pause()
    const info = statSync(bytesOf(file))
    if (info.isDirectory()) for (const inner of await filesAt([file])) await visit(inner.file).catch(skipUnreachable)
    if (!info.isFile()) return
    const stamp = stampOf(info)
    const { secrets } = searched.get(stamp) ?? { secrets: await searchFile(file, buffer, pause) }
    if (isSettled(bytesOf(file), info)) searched.set(stamp, { secrets })
    if (secrets !== undefined) findings.push({ ...secrets, file })
  }
  for (const path of paths) await visit(path).catch(skipUnreachable)
  return findings
}

async function searchFile(file: string, buffer: Buffer, pause: ReturnType<typeof pacer>): Promise<Secrets | undefined> {
  const search = new SecretSearch()
  const fd = openSync(bytesOf(file), 'r')
  try {
    for (let wanted = FIRST_READ_BYTES; !search.isBinary; wanted = buffer.length) {
      const length = readSync(fd, buffer, 0, wanted, null)
      if (length === 0) break
      search.add(buffer.subarray(0, length))
      await pause()
    }
    return search.secrets
  } finally {
    closeSync(fd)
  }
}

/** The findings are named as if the archive were a directory. @throws ArchiveError damaged */
export async function searchArchive(archive: string): Promise<Finding[]> {
  const { readTar } = await import('../archive/read-tar.ts')
  const findings: Finding[] = []
  await readTar(archive, { maxUnpackedBytes: Infinity }, async (entry) => {
    const search = new SecretSearch()
    for await (const chunk of entry.content()) search.add(chunk)
    const { secrets } = search
    if (secrets !== undefined) findings.push({ ...secrets, file: join(archive, entry.path) })
  })
  return findings
}
