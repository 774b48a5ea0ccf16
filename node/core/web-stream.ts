import { ReadableStream as NodeStream } from 'node:stream/web'

/** `ReadableStream.from`, which the DOM's types lack. It reads only on demand, and cancelling it ends the source. */
export function webStream(source: AsyncIterable<Uint8Array>): ReadableStream<Uint8Array> {
  return NodeStream.from(source) as ReadableStream<Uint8Array>
}
