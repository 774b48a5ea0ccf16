/** A NAT-PMP client (RFC 6886). Apple's routers support the protocol, as do most that run miniupnpd. */
import { createSocket } from 'node:dgram'
import { addAbortListener } from 'node:events'
import type { Grant, Protocol, Router } from './router.ts'

const SERVER_PORT = 5351
/** The initial retransmission timeout. It doubles with each retry. */
const FIRST_WAIT_MS = 250

const EXTERNAL_ADDRESS_OPCODE = 0
const MAPPING_OPCODES: Readonly<Record<Protocol, number>> = { udp: 1, tcp: 2 }
/** A response's opcode is the request's plus this. */
const RESPONSE_OPCODE_OFFSET = 128

const RESULT_MESSAGES: Readonly<Record<number, string>> = {
  1: 'unsupported protocol version',
  2: 'port mapping is disabled in its settings',
  3: 'it has no uplink',
  4: 'it has no port left',
  5: 'unsupported request'
}

/** @param port for tests */
export function natPmp(gateway: string, port = SERVER_PORT): Router {
  const forward = async (
    { protocol, port: internal, externalPort }: Parameters<Router['forward']>[0],
    lifetimeSeconds: number,
    signal: AbortSignal
  ): Promise<Grant> => {
    const request = Buffer.alloc(12)
    request.writeUInt8(MAPPING_OPCODES[protocol], 1)
    request.writeUInt16BE(internal, 4)
    request.writeUInt16BE(externalPort, 6)
    request.writeUInt32BE(lifetimeSeconds, 8)
    const response = await sendRequest(gateway, port, request, 16, signal)
    return { externalPort: response.readUInt16BE(10), lifetimeSeconds: response.readUInt32BE(12) }
  }
  return {
    method: 'NAT-PMP',
    externalAddress: async (signal) => {
      const response = await sendRequest(gateway, port, Buffer.from([0, EXTERNAL_ADDRESS_OPCODE]), 12, signal)
      return response.subarray(8, 12).join('.')
    },
    forward,
    // A mapping is deleted by requesting lifetime 0 and external port 0.
    remove: async (forwarding, signal) => void (await forward({ ...forwarding, externalPort: 0 }, 0, signal))
  }
}

/** Retransmits a request until a response arrives. The socket is connected, so only the gateway can respond. */
async function sendRequest(
  gateway: string,
  port: number,
  request: Buffer,
  responseBytes: number,
  signal: AbortSignal
): Promise<Buffer> {
  const socket = createSocket('udp4')
  const { promise, resolve, reject } = Promise.withResolvers<Buffer>()
  using _ = addAbortListener(signal, () => reject(signal.reason as Error))
  let timer: NodeJS.Timeout | undefined
  const send = (waitMs: number): void => {
    socket.send(request, () => {})
    timer = setTimeout(() => send(waitMs * 2), waitMs)
  }
  try {
    socket.on('error', reject)
    socket.on('message', (response) => {
      if (!isResponseTo(request, response)) return
      const resultCode = response.readUInt16BE(2)
      if (resultCode !== 0)
        reject(new Error(`the router refused: ${RESULT_MESSAGES[resultCode] ?? `code ${resultCode}`}`))
      else if (response.length >= responseBytes) resolve(response)
    })
    // `connect` fails if there is no route to the gateway, for example when the link is down.
    socket.connect(port, gateway, (error?: Error) => (error instanceof Error ? reject(error) : send(FIRST_WAIT_MS)))
    return await promise
  } finally {
    clearTimeout(timer)
    socket.close()
  }
}

/** Whether a datagram is the response to this request. An error response may be shorter than others. */
function isResponseTo(request: Buffer, response: Buffer): boolean {
  if (response.length < 8 || response[1] !== (request[1] ?? 0) + RESPONSE_OPCODE_OFFSET) return false
  return request.length < 12 || response.length < 10 || response.readUInt16BE(8) === request.readUInt16BE(4)
}
