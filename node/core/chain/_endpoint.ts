/** RPC endpoints on loopback whose responses or faults a test chooses. */
import { once } from 'node:events'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import type { ExecutionContext } from 'ava'
import type { Anvil } from './_anvil.ts'
import { hex } from './rpc.ts'

/** Returns the result, throws the error, or uses `response` itself and returns undefined. */
export type Handler = (method: string, params: unknown[], response: ServerResponse) => unknown

export async function startEndpoint(t: ExecutionContext, handle: Handler): Promise<string> {
  const server = createServer((request, response) => {
    void json(request)
      .then(async (body) => {
        const { method, params } = body as { method: string; params: unknown[] }
        const result: unknown = await handle(method, params, response)
        if (result !== undefined) response.end(JSON.stringify({ result }))
      })
      .catch((error: unknown) => response.end(JSON.stringify({ error: { message: (error as Error).message } })))
  }).listen(0, '127.0.0.1')
  t.teardown(() => server.close().closeAllConnections())
  await once(server, 'listening')
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** A test may change these at any time. Counts go down as requests meet them. */
export interface Faults {
  /** Every request gets HTTP 503. */
  isDown: boolean
  /** By method: so many requests get HTTP 429. */
  rateLimits: Record<string, number>
  retryAfter: string
  /** The newest blocks, and their receipts, that the endpoint does not have. */
  lagBlocks: number
  /** So many transactions are accepted, and then forgotten. */
  drops: number
  /** So many transactions reach the chain, while their connection breaks. */
  lostResponses: number
}

export interface FaultyEndpoint {
  url: string
  faults: Faults
  /** The signed bytes of every transaction that was sent here, with repeats. */
  transactions: string[]
}

const BLOCK_TAG_AT: Record<string, number> = {
  eth_getBlockByNumber: 0,
  eth_call: 1,
  eth_estimateGas: 1,
  eth_getBalance: 1,
  eth_getCode: 1,
  eth_getTransactionCount: 1
}

/** Forwards to a chain, and fails as public endpoints do. */
export async function startFaultyEndpoint(t: ExecutionContext, anvil: Anvil): Promise<FaultyEndpoint> {
  const faults: Faults = {
    isDown: false,
    rateLimits: {},
    retryAfter: '1',
    lagBlocks: 0,
    drops: 0,
    lostResponses: 0
  }
  const transactions: string[] = []
  const url = await startEndpoint(t, async (method, params, response) => {
    const isSend = method === 'eth_sendRawTransaction'
    if (isSend) transactions.push(String(params[0]))
    if (faults.isDown) return void response.writeHead(503).end()
    if ((faults.rateLimits[method] ?? 0) > 0) {
      faults.rateLimits[method]!--
      return void response.writeHead(429, { 'retry-after': faults.retryAfter }).end()
    }
    if (!isSend) return await read(anvil, faults, method, params)
    if (faults.drops > 0) {
      faults.drops--
      return `0x${'0'.repeat(64)}`
    }
    const hash = await anvil.call(method, ...params)
    if (faults.lostResponses === 0) return hash
    faults.lostResponses--
    return void response.destroy()
  })
  return { url, faults, transactions }
}

async function read(anvil: Anvil, faults: Faults, method: string, params: unknown[]): Promise<unknown> {
  const head = Math.max(0, Number(await anvil.call('eth_blockNumber')) - faults.lagBlocks)
  const numberOf = (tag: unknown): number => (String(tag).startsWith('0x') ? Number(tag) : head)
  if (method === 'eth_getLogs') {
    const { toBlock } = params[0] as Record<string, unknown>
    if (numberOf(toBlock) > head) throw new Error('block is out of range')
  }
  if (faults.lagBlocks === 0) return await anvil.call(method, ...params)
  if (method === 'eth_blockNumber') return hex(BigInt(head))
  const at = BLOCK_TAG_AT[method]
  if (at === undefined) {
    const result = (await anvil.call(method, ...params)) as { blockNumber?: string } | null
    return Number(result?.blockNumber) > head ? null : result
  }
  if (numberOf(params[at]) > head) throw new Error('unsupported block number')
  return await anvil.call(method, ...params.with(at, hex(BigInt(numberOf(params[at])))))
}
