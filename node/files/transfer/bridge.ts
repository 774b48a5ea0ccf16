/** Connects libp2p streams with Node's sockets and streams, in both directions and at the pace of the slower side. */
import { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { TransferError, TransferErrorCode } from './errors.ts'
import { sendBytes, sendLine, type StreamReader, type TransferAnswer } from './wire.ts'

/** A program may write any amount at once, and libp2p aborts a stream with 4 MiB unsent. */
const PIECE_BYTES = 256 * 1024

/**
 * Passes bytes between two duplexes. Either side can end its direction and still receive. If one is cut, the other is
 * cut too, so that nobody takes a part for the whole. Resolves when both are closed.
 */
export async function join(one: Duplex, other: Duplex): Promise<void> {
  const follow = async (side: Duplex, next: Duplex): Promise<void> => {
    // Otherwise Node ends the other direction too, as soon as this one has ended.
    side.allowHalfOpen = true
    side.pipe(next)
    const closed = new Promise<void>((resolve) => side.once('close', resolve))
    side.on('error', () => {})
    if (!side.destroyed) await closed
    if (!side.readableEnded || !side.writableFinished) cut(next)
  }
  await Promise.all([follow(one, other), follow(other, one)])
}

function cut(side: Duplex): void {
  if (side.destroyed) return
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
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) await sendBytes(stream, bytes.subarray(at, at + PIECE_BYTES))
    // A socket is read in many small pieces at once. While this waits they gather, and the next write has all of them: each
    // one that is sent alone is encrypted as two messages, a large and a tiny one.
    await new Promise(setImmediate)
  }
  const duplex: Duplex = new Duplex({
    highWaterMark: PIECE_BYTES,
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
      // Changes nothing if both directions have ended.
      stream.abort(error ?? new Error('no longer wanted'))
      done(error)
    }
  })
  return duplex
}

/**
 * Answers once there is a connection, and then passes bytes both ways.
 * @param connect its signal aborts if the other side leaves before
 */
export async function servePort(
  reader: StreamReader,
  connect: (signal: AbortSignal) => Promise<Duplex>
): Promise<void> {
  const { stream } = reader
  const gone = new AbortController()
  const leave = (): void => gone.abort(new Error('the remote side disconnected'))
  stream.addEventListener('close', leave)
  const socket = await connect(gone.signal).finally(() => stream.removeEventListener('close', leave))
  await serveSocket(reader, socket)
}

/** Answers, and then passes bytes between the stream and a socket. The socket is closed if the other side has left. */
export async function serveSocket(
  reader: StreamReader,
  socket: Duplex,
  answer: TransferAnswer = { ok: true, sizeBytes: 0 }
): Promise<void> {
  try {
    await sendLine(reader.stream, answer)
  } catch (error) {
    socket.destroy()
    throw error
  }
  await join(duplexOf(reader), socket)
}
