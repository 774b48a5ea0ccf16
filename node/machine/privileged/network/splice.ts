/** Joins a TCP connection of a job to a stream. */
import type { Socket } from 'node:net'
import { type Duplex, finished } from 'node:stream'

/** How long the data before a reset may take to be passed on. */
const FLUSH_MS = 60_000
/** A reset drops what the kernel has not delivered yet, so the program gets this long to read it. */
const LINGER_MS = 250

/** Copies both ways with backpressure. Each direction ends by itself, and a failure of one side resets the other. */
export function splice(socket: Socket, stream: Duplex): void {
  socket.allowHalfOpen = true
  socket.setNoDelay(true)
  finished(socket, (error) => error && flush(socket, stream, () => stream.destroy(error)))
  finished(stream, (error) => error && flush(stream, socket, () => setTimeout(reset, LINGER_MS, socket).unref()))
  stream.pipe(socket)
  socket.pipe(stream, { end: false })
  const end = (): void => {
    if (!socket.writable) stream.end()
    // libuv reports a reset that arrives with the last data as the end. An empty write tells them apart.
    else if (socket.writableLength === 0) socket.write('', (error) => error ?? stream.end())
    // A pending write fails by itself after a reset.
    else setImmediate(() => socket.errored ?? stream.end())
  }
  if (socket.readableEnded) end()
  else socket.once('end', end)
}

/** Passes on what arrived before a failure. Gloo ends each connection with a reset right after its last message. */
function flush(failed: Duplex, other: Duplex, then: () => void): void {
  failed.unpipe(other)
  if (other.destroyed) return
  const timer = setTimeout(then, FLUSH_MS).unref()
  const done = (): void => {
    clearTimeout(timer)
    then()
  }
  if (other.writableEnded) finished(other, { readable: false }, done)
  else other.write((failed.read(failed.readableLength) as Buffer | null) ?? '', done)
}

function reset(socket: Socket): void {
  // libuv cannot reset during a shutdown. All data and its true end have been written then.
  if (socket.destroyed || (socket.writableEnded && socket.writableLength === 0)) socket.destroy()
  else socket.resetAndDestroy()
}
