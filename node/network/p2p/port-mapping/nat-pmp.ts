/** A NAT-PMP client (RFC 6886). Apple's routers support the protocol, as do most that run miniupnpd. */
import { createSocket } from 'node:dgram'
import { addAbortListener } from 'node:events'
import type { Protocol, Router } from './router.ts'

const SERVER_PORT = 5351
/** The initial retransmission timeout. It doubles with each retry. */
const FIRST_WAIT_MS = 250

const EXTERNAL_ADDRESS = 0
const FORWARD: Readonly<Record<Protocol, number>> = { udp: 1, tcp: 2 }
/** A response's opcode is the request's plus this. */
const ANSWER = 128

const PROBLEMS: Readonly<Record<number, string>> = {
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
  ): Promise<number> => {
    const request = Buffer.alloc(12)
    request.writeUInt8(FORWARD[protocol], 1)
    request.writeUInt16BE(internal, 4)
    request.writeUInt16BE(externalPort, 6)
    request.writeUInt32BE(lifetimeSeconds, 8)
    const answer = await ask(gateway, port, request, 16, signal)
    return answer.readUInt16BE(10)
  }
  return {
    method: 'NAT-PMP',
    externalAddress: async (signal) => {
      const answer = await ask(gateway, port, Buffer.from([0, EXTERNAL_ADDRESS]), 12, signal)
      return answer.subarray(8, 12).join('.')
    },
    forward,
    // A mapping is deleted by requesting lifetime 0 and external port 0.
    remove: async (forwarding, signal) => void (await forward({ ...forwarding, externalPort: 0 }, 0, signal))
  }
}

/** Retransmits a request until it is answered. The socket is connected, so only the gateway can answer. */
async function ask(
  gateway: string,
  port: number,
  request: Buffer,
  answerBytes: number,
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
    socket.on('message', (answer) => {
      if (!isAnswer(request, answer)) return
      const problem = answer.readUInt16BE(2)
      if (problem !== 0) reject(new Error(`the router refused: ${PROBLEMS[problem] ?? `code ${problem}`}`))
      else if (answer.length >= answerBytes) resolve(answer)
    })
    // `connect` fails if there is no route to the gateway, for example when the link is down.
    socket.connect(port, gateway, (error?: Error) => (error instanceof Error ? reject(error) : send(FIRST_WAIT_MS)))
    return await promise
  } finally {
    clearTimeout(timer)
    socket.close()
  }
}

/** Whether a datagram answers this request. An answer that reports a problem may be shorter than others. */
function isAnswer(request: Buffer, answer: Buffer): boolean {
  if (answer.length < 8 || answer[1] !== (request[1] ?? 0) + ANSWER) return false
  return request.length < 12 || answer.length < 10 || answer.readUInt16BE(8) === request.readUInt16BE(4)
}
