import { Duplex } from 'node:stream'

/**
 * An HTTP/2 stream as a socket for Node's HTTP/1 client or server. They write strings in batches, which can end with an
 * empty one. The stream itself would then send memory that it has already freed, so it gets one buffer for each batch.
 */
export function httpSocketOf(stream: Duplex): Duplex {
  const socket = new Duplex({
    read: () => void stream.resume(),
    writev(chunks, done) {
      const buffers = chunks.map(({ chunk }) => chunk as Buffer)
      const bytes = buffers.length === 1 ? buffers[0]! : Buffer.concat(buffers)
      if (bytes.length === 0) done()
      else stream.write(bytes, done)
    },
    final: (done) => void stream.end(done),
    destroy(error, done) {
      stream.destroy(error ?? undefined)
      done(error)
    }
  })
  stream.on('data', (chunk: Buffer) => socket.push(chunk) || stream.pause())
  stream.once('end', () => socket.push(null))
  stream.on('error', (error) => socket.destroy(error))
  // What has arrived before an orderly end must still be read.
  stream.once('close', () => {
    if (stream.readableEnded && !socket.readableEnded) socket.once('end', () => socket.destroy())
    else socket.destroy()
  })
  return socket.on('error', () => {})
}
