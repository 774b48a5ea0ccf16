/** Joins a TCP connection of a job to a stream. */
import type { Socket } from 'node:net'
import { type Duplex, finished } from 'node:stream'

/** Copies both ways with backpressure. Each direction ends by itself, and a failure of one side resets the other. */
export function splice(socket: Socket, stream: Duplex): void {
  socket.allowHalfOpen = true
  socket.setNoDelay(true)
  finished(socket, (error) => error && stream.destroy(error))
  finished(stream, (error) => error && reset(socket))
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

function reset(socket: Socket): void {
  // libuv cannot reset during a shutdown. All data and its true end have been written then.
  if (socket.destroyed || (socket.writableEnded && socket.writableLength === 0)) socket.destroy()
  else socket.resetAndDestroy()
}
