/**
 * Finds a payer's channels in the contract's events.
 *
 * Endpoints limit the block range of `eth_getLogs`, some to ten blocks. A payer sends its deposits itself, so only
 * blocks in which its nonce rises matter. An endpoint that keeps old state reveals those; with others, all are read.
 */
import type { Address } from '../../../protocol/messages/payment.ts'
import type { Channel } from '../../../protocol/payment/channel.ts'
import { callData } from './abi.ts'
import type { Blocks } from './blocks.ts'
import { type Chain, SETTLEMENT } from './chains.ts'
import { ChainError, isRefusal } from './errors.ts'
import { hex, isRateLimit, type Rpc } from './rpc.ts'
import { CHANNEL_CREATED, createdChannel } from './signatures.ts'

/** The usual limits of endpoints, in blocks. */
const SPANS = [100_000, 10_000, 2_000, 1_000, 500, 100, 10, 5, 1]
/** A wider span is tried again after so many ranges, since a refusal may have had another cause. */
const WIDEN_AFTER = 50
/** A lagging server silently omits the events of blocks that it lacks, so the newest blocks never count as searched. */
const RECENT_BLOCKS = 64
const MAX_LAG_MS = 300_000
/** Swarm made no channel before. */
const FIRST_CHANNEL_AT = Date.UTC(2026, 11, 1)

/** The channels of the payer's first `nonce` transactions are known, and its other transactions come after `block`. */
export interface SearchCursor {
  block: number
  nonce: number
}

export interface SearchStep {
  channels: Channel[]
  /** Where a later search may resume. Undefined for recent blocks. */
  cursor: SearchCursor | undefined
  leftBlocks: number
}

export class ChannelFinder {
  readonly #chain: Chain
  readonly #payer: Address
  readonly #rpc: Rpc
  readonly #blocks: Blocks
  #span = SPANS[0]!
  #successes = 0

  constructor(chain: Chain, payer: Address, rpc: Rpc, blocks: Blocks) {
    this.#chain = chain
    this.#payer = payer
    this.#rpc = rpc
    this.#blocks = blocks
  }

  /** The newest block, and the payer's nonce there. */
  async head(): Promise<SearchCursor> {
    const { tag, timeMs } = await this.#blocks.latest()
    // A restored node has seen no block that would reveal this. anvil makes blocks only for transactions.
    if (this.#chain.name !== 'local' && timeMs < Date.now() - MAX_LAG_MS)
      throw this.#rpc.unusable("its newest block is over five minutes old by this machine's clock")
    return { block: Number(tag), nonce: Number(await this.#rpc.number('eth_getTransactionCount', this.#payer, tag)) }
  }

  /** Yields after each range of blocks, also a refused one, oldest first. The search is complete when this returns. */
  async *search(from: SearchCursor | undefined, head: SearchCursor): AsyncGenerator<SearchStep> {
    let { block, nonce } = from ?? { block: await this.#blockBeforeSwarm(head.block), nonce: 0 }
    const settled = head.block - RECENT_BLOCKS
    let hasOldState = true
    const nonceAt = async (at: number): Promise<number | undefined> => {
      const found = hasOldState ? await this.#nonceAt(at) : undefined
      hasOldState = found !== undefined
      return found
    }
    while (nonce < head.nonce && block < head.block) {
      const end = block < settled ? settled : head.block
      for (let high = end; high - block > this.#span; ) {
        const middle = Math.floor((block + high) / 2)
        const found = await nonceAt(middle)
        if (found === undefined) break
        if (found > nonce) high = middle
        else block = middle
      }
      const last = Math.min(end, block + this.#span)
      const channels = await this.#created(block + 1, last)
      if (channels !== undefined) {
        block = last
        nonce = Math.max(nonce, (await (block === settled ? this.#nonceAt(block) : nonceAt(block))) ?? 0)
      }
      const cursor = block <= settled ? { block, nonce } : undefined
      yield { channels: channels ?? [], cursor, leftBlocks: head.block - block }
    }
  }

  /** Undefined if the endpoint does not keep that block's state. */
  async #nonceAt(block: number): Promise<number | undefined> {
    const tag = hex(BigInt(block))
    try {
      const nonce = Number(this.#rpc.quantity(await this.#rpc.probe('eth_getTransactionCount', this.#payer, tag)))
      if (nonce > 0) return nonce
      // Some endpoints answer as if pruned state were empty. Then the token has no code either.
      const call = { to: this.#chain.token.address, data: callData('balanceOf', this.#payer) }
      return (await this.#rpc.probe('eth_call', call, tag)) === '0x' ? undefined : 0
    } catch (error) {
      if (await this.#isDeclined(error)) return undefined
      throw error
    }
  }

  /** Undefined if a narrower range must be tried. Endpoints word their limits too differently to recognize them. */
  async #created(first: number, last: number): Promise<Channel[] | undefined> {
    const range = { fromBlock: hex(BigInt(first)), toBlock: hex(BigInt(last)) }
    let logs: unknown
    try {
      logs = await this.#rpc.probe('eth_getLogs', { address: SETTLEMENT, topics: [CHANNEL_CREATED], ...range })
    } catch (error) {
      if (!(await this.#isDeclined(error))) throw error
      const narrower = SPANS.find((span) => span <= last - first)
      if (narrower === undefined) {
        this.#span = SPANS[0]!
        throw error
      }
      this.#span = narrower
      this.#successes = 0
      return undefined
    }
    if (++this.#successes % WIDEN_AFTER === 0) this.#span = SPANS.findLast((span) => span > this.#span) ?? this.#span
    if (!Array.isArray(logs)) throw this.#rpc.unusable('its response is malformed')
    return (logs as Array<{ data?: unknown } | null>).flatMap((log) => {
      if (typeof log?.data !== 'string' || !/^0x[\da-f]{448}$/i.test(log.data))
        throw this.#rpc.unusable('its response is malformed')
      return createdChannel(this.#chain, this.#payer, log.data) ?? []
    })
  }

  /** Some endpoints decline a request with a timeout or a server error. Then they still answer other requests. */
  async #isDeclined(error: unknown): Promise<boolean> {
    if (isRefusal(error)) return true
    if (!(error instanceof ChainError) || isRateLimit(error)) return false
    await this.#blocks.latest()
    return true
  }

  /** Goes back from the head, since endpoints may lack the oldest blocks. */
  async #blockBeforeSwarm(head: number): Promise<number> {
    if (this.#chain.name === 'local') return 0
    for (let back = 10_000; back < head; back = Math.ceil(back * 1.5)) {
      const block = await this.#rpc.call('eth_getBlockByNumber', hex(BigInt(head - back)), false)
      const seconds = this.#rpc.quantity((block as { timestamp?: unknown } | null)?.timestamp)
      if (Number(seconds) * 1000 < FIRST_CHANNEL_AT) return head - back
    }
    return 0
  }
}
