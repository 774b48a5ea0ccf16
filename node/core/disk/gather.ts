/** Gathers the small chunks of a stream, each of which would cost a frame and a system call at every hop. */
import { pacer } from './file-calls.ts'

const GATHERED_BYTES = 256 << 10

/** For sources that never wait long, such as files. Copies each chunk, so the source may reuse its buffer. */
export async function* gather(chunks: Iterable<Buffer> | AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const pause = pacer()
  let output = Buffer.allocUnsafe(GATHERED_BYTES)
  let filled = 0
  for await (const chunk of chunks)
    for (let at = 0; at < chunk.length; ) {
      const copied = chunk.copy(output, filled, at)
      at += copied
      filled += copied
      if (filled < output.length) continue
      yield output
      await pause()
      output = Buffer.allocUnsafe(GATHERED_BYTES)
      filled = 0
    }
  if (filled > 0) yield output.subarray(0, filled)
}
