/** Generated projects, and incremental uploads without a network. */
import { createHash } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { withPipe } from './channel.ts'
import { type Channel, sendDifference } from './difference.ts'
import { listingOf } from './listing.ts'

export function bytesFrom(seed: string, length: number): Buffer {
  return createHash('shake128', { outputLength: length }).update(seed).digest()
}

export function projectFile(dir: string, index: number): string {
  return join(dir, `part${Math.floor(index / 50)}`, `file${index}.txt`)
}

/** Files of up to 32 kB and 16 kB on average, times `scale`, which compress to half. */
export function writeProject(dir: string, files: number, seed = '', scale = 1): void {
  for (let index = 0; index < files; index++) {
    const file = projectFile(dir, index)
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, bytesFrom(`${seed} ${index}`, ((index * 6173) % 16_000) * scale).toString('hex'))
  }
}

/** Runs an exchange, and counts the bytes in both directions. */
export async function counted<T>(
  serve: (channel: Channel) => Promise<void>,
  receive: (channel: Channel) => Promise<T>
): Promise<[T, number]> {
  let bytes = 0
  const counting = (channel: Channel): Channel => ({
    ...channel,
    async send(piece) {
      bytes += piece.length
      await channel.send(piece)
    }
  })
  const result = await withPipe(
    async (channel) => await serve(counting(channel)),
    async (channel) => await receive(counting(channel))
  )
  return [result, bytes]
}

/** Serves an archive to `receive` as a difference. */
export async function served<T>(file: string, receive: (channel: Channel) => Promise<T>): Promise<[T, number]> {
  await using handle = await open(file)
  const listing = (await listingOf(file)) as Buffer
  return await counted(async (channel) => await sendDifference(channel, { handle, listing }), receive)
}
