/** Searches a provider's disk for markers, and asks it to delete. */
import { randomBytes } from 'node:crypto'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { gunzipSync, zstdDecompressSync } from 'node:zlib'
import { tableContent } from '../../../core/store/_tables.ts'
import type { DeletionStatement } from '../../../files/transfer/deletion.ts'
import type { SwarmNode } from '../../node.ts'
import type { NodeParts } from '../parts.ts'

export function markers<K extends string>(...kinds: K[]): Record<K, string> {
  return Object.fromEntries(kinds.map((kind) => [kind, `m${randomBytes(10).toString('hex')}`])) as Record<K, string>
}

/** For each marker that is in a file's name or content, those files. Compressed files and LevelDB tables are unpacked. */
export async function search(dir: string, planted: Record<string, string>): Promise<Record<string, string[]>> {
  const found: Record<string, string[]> = {}
  const folders = [dir]
  for (const folder of folders)
    for (const entry of await readdir(folder, { withFileTypes: true }).catch(() => [])) {
      const file = join(folder, entry.name)
      if (entry.isDirectory()) folders.push(file)
      const raw = entry.isFile() ? await readFile(file).catch(() => Buffer.alloc(0)) : Buffer.alloc(0)
      const bytes = Buffer.concat([Buffer.from(entry.name), raw, unpacked(file, raw)])
      // V8 serializes a string with any character beyond Latin-1 as UTF-16.
      for (const [kind, marker] of Object.entries(planted))
        if (bytes.includes(marker) || bytes.includes(Buffer.from(marker, 'utf16le')))
          found[kind] = [...(found[kind] ?? []), file]
    }
  return found
}

function unpacked(file: string, raw: Buffer): Buffer {
  const magic = raw.toString('hex', 0, 4)
  if (magic === '28b52ffd') return zstdDecompressSync(raw)
  if (magic.startsWith('1f8b08')) return gunzipSync(raw)
  return file.endsWith('.ldb') ? tableContent(raw) : Buffer.alloc(0)
}

export function partsOf(node: SwarmNode): NodeParts {
  return (node as unknown as { parts: NodeParts }).parts
}

/** Asks until the provider has signed. */
export async function forgotten(
  requester: SwarmNode,
  provider: string,
  job: string,
  digests: string[] = []
): Promise<DeletionStatement> {
  const signal = AbortSignal.timeout(60_000)
  for (;;) {
    const answer = await partsOf(requester).client.forget(provider, { job, digests }, signal)
    if (answer.status === 'deleted') return answer.statement
    await delay(100)
    if (signal.aborted) throw new Error(JSON.stringify(answer))
  }
}
