/** Splices a job's TCP connection to a stream that leads to another member. */
import { readSync } from 'node:fs'
import type { Socket } from 'node:net'
import { type Duplex, finished } from 'node:stream'

/** Timeout for flushing the data that arrived before a reset. */
const FLUSH_MS = 60_000
/** A reset drops what the kernel has not delivered yet, so the program gets this long to read it. */
const LINGER_MS = 250

/** Copies both ways with backpressure. Each direction can half-close, and a failure on one side resets the other. */
export function splice(socket: Socket, stream: Duplex): void {
  socket.allowHalfOpen = true
  socket.setNoDelay(true)
  finished(socket, (cause) => {
    const error = cause ?? socket.errored
    if (error) flush(socket, stream, () => stream.destroy(error))
  })
  finished(stream, (error) => error && flush(stream, socket, () => setTimeout(reset, LINGER_MS, socket).unref()))
  stream.pipe(socket)
  stream.on('data', () => batchWrites(socket))
  socket.pipe(stream, { end: false })
  const end = (): void => {
    const error = socket.errored ?? hiddenReset(socket)
    if (error === undefined) stream.end()
    else socket.destroy(error)
  }
  if (socket.readableEnded) end()
  else socket.prependOnceListener('end', end)
}

/** TLS delivers 16 KiB at a time. Corking writes the rest of this event loop iteration's data with one system call. */
function batchWrites(socket: Socket): void {
  if (socket.writableCorked > 0) return
  socket.cork()
  setImmediate(() => socket.uncork())
}

/** libuv reports a reset that arrives with the last data as a normal EOF. One more read tells them apart. */
function hiddenReset(socket: Socket): Error | undefined {
  const handle = Reflect.get(socket, '_handle') as { fd: number } | null
  try {
    if (handle !== null) readSync(handle.fd, Buffer.alloc(1))
    return undefined
  } catch (error) {
    return error as Error
  }
}

/**
 * Forwards the data that arrived before a failure. Gloo ends each connection with a reset right after its last message.
 */
function flush(failed: Duplex, other: Duplex, onFlushed: () => void): void {
  failed.unpipe(other)
  if (other.destroyed) return
  const timer = setTimeout(onFlushed, FLUSH_MS).unref()
  const done = (): void => {
    clearTimeout(timer)
    onFlushed()
  }
  if (other.writableEnded) finished(other, { readable: false }, done)
  else other.write((failed.read(failed.readableLength) as Buffer | null) ?? '', done)
}

function reset(socket: Socket): void {
  // libuv cannot reset during a shutdown. By then all data and a genuine EOF have been written.
  if (socket.destroyed || (socket.writableEnded && socket.writableLength === 0)) socket.destroy()
  else socket.resetAndDestroy()
}
