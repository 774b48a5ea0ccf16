import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { constants, zstdCompressSync } from 'node:zlib'
import test from 'ava'
import { createRng } from '../../../protocol/rng.ts'
import { decompressZstd } from './zstd.ts'

const SEED = 1
const SKIPPABLE = Buffer.from('502a4d180300000028b52f', 'hex')

async function decompress(packed: Buffer, pieceBytes: number): Promise<Buffer> {
  const pieces = Array.from({ length: Math.ceil(packed.length / pieceBytes) }, (_, at) =>
    packed.subarray(at * pieceBytes, (at + 1) * pieceBytes)
  )
  return await buffer(decompressZstd({ chunkSize: 1024 })(Readable.from(pieces)))
}

test('all frames are decompressed, however the stream is cut', async (t) => {
  t.log(`seed ${SEED}`)
  const rng = createRng(SEED)
  // Raw, empty, run-length and compressed blocks, and a frame that just fills the decoder's buffer.
  const parts = [rng.bytes(700), '', Buffer.alloc(300_000, 7), 'ab'.repeat(512), 'last'].map((part) =>
    Buffer.from(part)
  )
  const frames = parts.map((part, at) =>
    zstdCompressSync(part, { params: { [constants.ZSTD_c_checksumFlag]: at % 2 } })
  )
  const packed = Buffer.concat([...frames.flatMap((frame) => [SKIPPABLE, frame, frame]), SKIPPABLE])
  const whole = Buffer.concat(parts.flatMap((part) => [part, part]))
  for (const pieceBytes of [1, 7, 100, packed.length])
    t.true((await decompress(packed, pieceBytes)).equals(whole), `pieces of ${pieceBytes}`)
})

test('a stream that is cut off or goes on with other bytes is an error', async (t) => {
  const frame = zstdCompressSync('some text')
  await t.throwsAsync(decompress(Buffer.concat([frame, frame.subarray(0, -1)]), 100), { message: /ends in the middle/ })
  await t.throwsAsync(decompress(Buffer.concat([frame, Buffer.from('other')]), 100), { message: /not a zstd frame/ })
})
