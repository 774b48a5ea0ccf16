/**
 * Finds a payer's payment channels in the contract's event logs.
 * Endpoints limit the block range of `eth_getLogs`, some to ten blocks. A payer sends its own deposits, so only blocks
 * in which its nonce increases matter. If the endpoint keeps historical state, a binary search finds those blocks.
 * Otherwise all blocks are scanned.
 */
import type { Address } from '../../../protocol/messages/payment.ts'
import type { Channel } from '../../../protocol/payment/channel.ts'
import { callData } from './abi.ts'
import type { Blocks } from './blocks.ts'
import { type Chain, SETTLEMENT } from './chains.ts'
import { ChainError, isRefusal } from './errors.ts'
import { hex, isRateLimit, type Rpc } from './rpc.ts'
import { CHANNEL_CREATED, createdChannel } from './signatures.ts'

/** Common `eth_getLogs` range limits, in blocks. */
const RANGE_LIMITS = [100_000, 10_000, 2_000, 1_000, 500, 100, 10, 5, 1]
/**
 * After this many successful requests, a wider range is tried again, since the rejection may have had another cause.
 */
const WIDEN_AFTER = 50
/** A lagging server silently omits the events of blocks that it lacks, so the newest blocks never count as searched. */
const RECENT_BLOCKS = 64
const MAX_LAG_MS = 300_000
/** No Swarm channel predates this time. */
const FIRST_CHANNEL_AT = Date.UTC(2026, 11, 1)

/**
 * The search position. The channels of the payer's first `nonce` transactions are known, and its remaining transactions
 * come after `block`.
 */
export interface SearchCursor {
  block: number
  nonce: number
}

export interface SearchStep {
  channels: Channel[]
  /** Where a later search may resume. Undefined for recent blocks. */
  cursor: SearchCursor | undefined
  /** The number of blocks that remain to be searched. */
  leftBlocks: number
}

export class ChannelFinder {
  readonly #chain: Chain
  readonly #payer: Address
  readonly #rpc: Rpc
  readonly #blocks: Blocks
  #span = RANGE_LIMITS[0]!
  #successes = 0

  constructor(chain: Chain, payer: Address, rpc: Rpc, blocks: Blocks) {
    this.#chain = chain
    this.#payer = payer
    this.#rpc = rpc
    this.#blocks = blocks
  }

  /** The latest block, and the payer's nonce at that block. */
  async head(): Promise<SearchCursor> {
    const { tag, timeMs } = await this.#blocks.latest()
    // Detect a lagging endpoint by timestamp: a node restored from backup has no known block number to compare with.
    // anvil is exempt, because it mines blocks only for transactions.
    if (this.#chain.name !== 'local' && timeMs < Date.now() - MAX_LAG_MS)
      throw this.#rpc.unusable("its newest block is over five minutes old by this machine's clock")
    return { block: Number(tag), nonce: Number(await this.#rpc.number('eth_getTransactionCount', this.#payer, tag)) }
  }

  /**
   * Scans oldest first, and yields after each block range, even a rejected one. The search is complete when this
   * returns.
   */
  async *search(from: SearchCursor | undefined, head: SearchCursor): AsyncGenerator<SearchStep> {
    let { block, nonce } = from ?? { block: await this.#blockBeforeSwarm(head.block), nonce: 0 }
    const lastStableBlock = head.block - RECENT_BLOCKS
    let hasHistoricalState = true
    const nonceAt = async (blockNumber: number): Promise<number | undefined> => {
      const foundNonce = hasHistoricalState ? await this.#nonceAt(blockNumber) : undefined
      hasHistoricalState = foundNonce !== undefined
      return foundNonce
    }
    while (nonce < head.nonce && block < head.block) {
      const end = block < lastStableBlock ? lastStableBlock : head.block
      for (let high = end; high - block > this.#span; ) {
        const middle = Math.floor((block + high) / 2)
        const foundNonce = await nonceAt(middle)
        if (foundNonce === undefined) break
        if (foundNonce > nonce) high = middle
        else block = middle
      }
      const last = Math.min(end, block + this.#span)
      const channels = await this.#channelsCreatedIn(block + 1, last)
      if (channels !== undefined) {
        block = last
        nonce = Math.max(nonce, (await (block === lastStableBlock ? this.#nonceAt(block) : nonceAt(block))) ?? 0)
      }
      const cursor = block <= lastStableBlock ? { block, nonce } : undefined
      yield { channels: channels ?? [], cursor, leftBlocks: head.block - block }
    }
  }

  /** Undefined if the endpoint does not keep that block's state. */
  async #nonceAt(block: number): Promise<number | undefined> {
    const tag = hex(BigInt(block))
    try {
      const nonce = Number(this.#rpc.quantity(await this.#rpc.probe('eth_getTransactionCount', this.#payer, tag)))
      if (nonce > 0) return nonce
      // Some endpoints treat pruned state as empty. In that case the token contract has no code either, which this call
      // detects.
      const call = { to: this.#chain.token.address, data: callData('balanceOf', this.#payer) }
      return (await this.#rpc.probe('eth_call', call, tag)) === '0x' ? undefined : 0
    } catch (error) {
      if (await this.#isDeclined(error)) return undefined
      throw error
    }
  }

  /**
   * Returns undefined if a narrower range must be tried. Any rejection counts, because endpoints' range limit errors
   * vary too much to match.
   */
  async #channelsCreatedIn(first: number, last: number): Promise<Channel[] | undefined> {
    const range = { fromBlock: hex(BigInt(first)), toBlock: hex(BigInt(last)) }
    let logs: unknown
    try {
      logs = await this.#rpc.probe('eth_getLogs', { address: SETTLEMENT, topics: [CHANNEL_CREATED], ...range })
    } catch (error) {
      if (!(await this.#isDeclined(error))) throw error
      const narrower = RANGE_LIMITS.find((span) => span <= last - first)
      if (narrower === undefined) {
        this.#span = RANGE_LIMITS[0]!
        throw error
      }
      this.#span = narrower
      this.#successes = 0
      return undefined
    }
    if (++this.#successes % WIDEN_AFTER === 0)
      this.#span = RANGE_LIMITS.findLast((span) => span > this.#span) ?? this.#span
    if (!Array.isArray(logs)) throw this.#rpc.unusable('its response is malformed')
    return (logs as Array<{ data?: unknown } | null>).flatMap((log) => {
      if (typeof log?.data !== 'string' || !/^0x[\da-f]{448}$/i.test(log.data))
        throw this.#rpc.unusable('its response is malformed')
      return createdChannel(this.#chain, this.#payer, log.data) ?? []
    })
  }

  /**
   * Some endpoints decline a request with a timeout or a server error. Unlike in an outage, other requests then still
   * succeed.
   */
  async #isDeclined(error: unknown): Promise<boolean> {
    if (isRefusal(error)) return true
    if (!(error instanceof ChainError) || isRateLimit(error)) return false
    await this.#blocks.latest()
    return true
  }

  /**
   * Finds a block before `FIRST_CHANNEL_AT`. Searches backward from the head, since endpoints may lack the oldest
   * blocks.
   */
  async #blockBeforeSwarm(head: number): Promise<number> {
    if (this.#chain.name === 'local') return 0
    for (let distance = 10_000; distance < head; distance = Math.ceil(distance * 1.5)) {
      const block = await this.#rpc.call('eth_getBlockByNumber', hex(BigInt(head - distance)), false)
      const seconds = this.#rpc.quantity((block as { timestamp?: unknown } | null)?.timestamp)
      if (Number(seconds) * 1000 < FIRST_CHANNEL_AT) return head - distance
    }
    return 0
  }
}
