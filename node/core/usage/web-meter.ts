/** Attributes web requests to jobs. Jobs share clients and connections, so the asynchronous context carries the meter. */
import { AsyncLocalStorage } from 'node:async_hooks'
import type { ClientRequest } from 'node:http'
import { followSocket } from './traffic.ts'

/** Bytes include HTTP headers. */
export interface HostTraffic {
  host: string
  receivedBytes: number
  sentBytes: number
}

/** Called when each request ends, even if it failed. */
export type Meter = (traffic: HostTraffic) => void

const meterContext = new AsyncLocalStorage<Meter | undefined>()

export function metered<T>(meter: Meter | undefined, work: () => T): T {
  return meterContext.run(meter, work)
}

export function meterRequest(request: ClientRequest, host: string): void {
  const meter = meterContext.getStore()
  if (meter === undefined) return
  request.once('socket', (socket) => {
    // Count the socket's traffic from now on, or the monthly traffic limit would miss a TLS upload that never gets a
    // response.
    followSocket(socket)
    const { bytesRead, bytesWritten } = socket
    let isConnected = !socket.connecting
    if (!isConnected) socket.once('connect', () => (isConnected = true))
    request.once('close', () => {
      const sentBytes = isConnected ? Math.max(0, socket.bytesWritten - bytesWritten) : 0
      meter({ host, receivedBytes: socket.bytesRead - bytesRead || 0, sentBytes: sentBytes || 0 })
    })
  })
}
