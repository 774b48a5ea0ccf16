/** Bridges libp2p streams with Node's sockets and streams, in both directions and with backpressure. */
import { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { TransferError, TransferErrorCode } from './errors.ts'
import { sendBytes, sendLine, type StreamReader, type TransferResponse } from './wire.ts'

/**
 * Writes are split into chunks, because a program may write any amount at once and libp2p aborts a stream with 4 MiB
 * unsent.
 */
const CHUNK_BYTES = 256 * 1024

/**
 * Pipes two duplexes into each other, with half-close support. If one is aborted, the other is reset too, so that
 * truncated data is not mistaken for complete. Resolves when both are closed.
 */
export async function join(first: Duplex, second: Duplex): Promise<void> {
  const forward = async (side: Duplex, destination: Duplex): Promise<void> => {
    // Otherwise Node ends the other direction too, as soon as this one has ended.
    side.allowHalfOpen = true
    side.pipe(destination)
    const closed = new Promise<void>((resolve) => side.once('close', resolve))
    side.on('error', () => {})
    if (!side.destroyed) await closed
    if (!side.readableEnded || !side.writableFinished) resetStream(destination)
  }
  await Promise.all([forward(first, second), forward(second, first)])
}

function resetStream(side: Duplex): void {
  if (side.destroyed) return
  // A reset fails while a socket shuts down its writing half, and Node then never closes it. All its data is sent.
  if (side instanceof Socket && side.writableEnded && !side.writableFinished && side.writableLength === 0)
    return void side.destroy()
  // Only TCP has a reset. For a unix socket Node would throw.
  if (side instanceof Socket && side.remoteAddress !== undefined) side.resetAndDestroy()
  else side.destroy(new Error('the remote connection was reset'))
}

/** A libp2p stream as a Node duplex, so that HTTP can run over it. */
export function duplexOf(reader: StreamReader): Duplex {
  const { stream } = reader
  const read = async (): Promise<void> => {
    const parts = await reader.parts()
    for (const part of parts ?? []) duplex.push(Buffer.from(part.buffer, part.byteOffset, part.length))
    if (parts !== undefined) return
    if (reader.wasCut) throw new TransferError(TransferErrorCode.cut, 'the connection to the other node was lost')
    duplex.push(null)
  }
  const write = async (bytes: Buffer): Promise<void> => {
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES) await sendBytes(stream, bytes.subarray(at, at + CHUNK_BYTES))
    // Yield, so that a socket's many small reads are batched into the next write. Each one sent alone would be
    // encrypted as two messages, a large and a tiny one.
    await new Promise(setImmediate)
  }
  const duplex: Duplex = new Duplex({
    highWaterMark: CHUNK_BYTES,
    read: () => void read().catch((error: Error) => duplex.destroy(error)),
    write(chunk: Buffer, _encoding, done) {
      write(chunk).then(() => done(), done)
    },
    writev(chunks, done) {
      write(Buffer.concat(chunks.map(({ chunk }) => chunk as Buffer))).then(() => done(), done)
    },
    final(done) {
      stream.close().then(() => done(), done)
    },
    destroy(error, done) {
      // A no-op if both directions have ended.
      stream.abort(error ?? new Error('no longer wanted'))
      done(error)
    }
  })
  return duplex
}

/**
 * Connects, sends the response, and then forwards bytes in both directions.
 * @param connect its signal aborts if the peer disconnects first
 */
export async function servePort(
  reader: StreamReader,
  connect: (signal: AbortSignal) => Promise<Duplex>
): Promise<void> {
  const { stream } = reader
  const peerGone = new AbortController()
  const onClose = (): void => peerGone.abort(new Error('the remote side disconnected'))
  stream.addEventListener('close', onClose)
  const socket = await connect(peerGone.signal).finally(() => stream.removeEventListener('close', onClose))
  await serveSocket(reader, socket)
}

/**
 * Sends the response, and then forwards bytes between the stream and a socket. The socket is closed if the peer has
 * disconnected.
 */
export async function serveSocket(
  reader: StreamReader,
  socket: Duplex,
  response: TransferResponse = { ok: true, sizeBytes: 0 }
): Promise<void> {
  try {
    await sendLine(reader.stream, response)
  } catch (error) {
    socket.destroy()
    throw error
  }
  await join(duplexOf(reader), socket)
}
