/** Generated projects, and incremental uploads without a network. */
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { PassThrough } from 'node:stream'
import { type Channel, sendDifference } from './difference.ts'
import { listingOf } from './listing.ts'

export function bytesFrom(seed: string, length: number): Buffer {
  return createHash('shake128', { outputLength: length }).update(seed).digest()
}

export function projectFile(dir: string, index: number): string {
  return join(dir, `part${Math.floor(index / 50)}`, `file${index}.txt`)
}

/** Files of up to 32 kB and 16 kB on average, which compress to half. */
export function writeProject(dir: string, files: number, seed = ''): void {
  for (let index = 0; index < files; index++) {
    const file = projectFile(dir, index)
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, bytesFrom(`${seed} ${index}`, (index * 6173) % 16_000).toString('hex'))
  }
}

/** Serves an archive to `receive`, and counts the bytes in both directions. */
export async function served<T>(file: string, receive: (channel: Channel) => Promise<T>): Promise<[T, number]> {
  let bytes = 0
  const channel = (from: PassThrough, to: PassThrough): Channel => ({
    async send(piece) {
      bytes += piece.length
      to.write(piece)
    },
    async receive(length) {
      const pieces: Buffer[] = []
      for (let left = length; left > 0; ) {
        if (from.readableLength === 0) await once(from, 'readable')
        const piece = from.read(Math.min(left, from.readableLength)) as Buffer
        pieces.push(piece)
        left -= piece.length
      }
      return Buffer.concat(pieces)
    }
  })
  const [up, down] = [new PassThrough(), new PassThrough()]
  await using handle = await open(file)
  const listing = (await listingOf(file)) as Buffer
  const [result] = await Promise.all([
    receive(channel(up, down)),
    sendDifference(channel(down, up), { handle, listing })
  ])
  return [result, bytes]
}
