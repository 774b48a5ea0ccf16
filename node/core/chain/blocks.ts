/** Reads chain state pinned to one block, so that the results of several calls are consistent. */
import type { Address } from '../../../protocol/messages/payment.ts'
import { type Chain, COLLECTOR, SETTLEMENT } from './chains.ts'
import { ChainErrorCode } from './errors.ts'
import { hex, type Rpc } from './rpc.ts'

/** The maximum age of the latest block. An endpoint that has stopped syncing would hide withdrawals. */
const MAX_AGE_MS = 3_600_000
const CATCH_UP_TRIES = 20

export interface Block {
  /** The block number in hex, as RPC calls take it. */
  tag: string
  timeMs: number
  baseFeeWei: bigint
}

export class Blocks {
  readonly #chain: Chain
  readonly #rpc: Rpc
  #isChainVerified = false
  #highestSeen = 0n
  #highestSeenAtMono = 0

  constructor(chain: Chain, rpc: Rpc) {
    this.#chain = chain
    this.#rpc = rpc
  }

  /**
   * Records a block number. Servers behind one URL may differ by a few blocks, so `latest` waits for one that has
   * reached it.
   */
  seen(number: bigint): void {
    if (number < this.#highestSeen) return
    this.#highestSeen = number
    this.#highestSeenAtMono = performance.now()
  }

  async latest(): Promise<Block> {
    const rpc = this.#rpc
    if (!this.#isChainVerified) await this.#verifyChain()
    // Expire the high-water mark, so that one bogus block number cannot disable the wallet forever. Blocks older than a
    // genuine mark now fail the age check anyway.
    if (performance.now() - this.#highestSeenAtMono > MAX_AGE_MS) this.#highestSeen = 0n
    for (let tries = 0; tries < CATCH_UP_TRIES; tries++) {
      const minBlock = this.#highestSeen
      const block = (await rpc.call('eth_getBlockByNumber', 'latest', false)) as Record<string, unknown> | null
      const number = rpc.quantity(block?.['number'])
      const timeMs = Number(rpc.quantity(block?.['timestamp'])) * 1000
      // Skip the age check for anvil, which mines blocks only when there are transactions.
      if (this.#chain.name !== 'local' && timeMs < Date.now() - MAX_AGE_MS)
        throw rpc.unusable("its newest block is over an hour old by this machine's clock")
      this.seen(number)
      if (number >= minBlock) return { tag: hex(number), timeMs, baseFeeWei: rpc.quantity(block?.['baseFeePerGas']) }
      await rpc.pause(500)
    }
    this.#isChainVerified = false
    const reset =
      '; if you have reset the chain, delete wallet-transaction.json and its copy in last-good, and restart the node'
    throw rpc.unusable(
      `it went back to a block before ${this.#highestSeen}${this.#chain.name === 'local' ? reset : ''}`
    )
  }

  /** Calls a view function that returns `count` integers. Those too large for a number are capped. */
  async view({ tag }: Block, to: Address, data: string, count: number): Promise<number[]> {
    const result = await this.#rpc.call('eth_call', { to, data }, tag)
    if (typeof result !== 'string' || result.length !== 2 + 64 * count)
      throw this.#rpc.unusable('its response is malformed')
    return Array.from({ length: count }, (_, index) => {
      const word = this.#rpc.quantity(`0x${result.slice(2 + 64 * index, 66 + 64 * index)}`)
      return Math.min(Number(word), Number.MAX_SAFE_INTEGER)
    })
  }

  async #verifyChain(): Promise<void> {
    const { name, id, token } = this.#chain
    const wrongChainError = (fact: string): Error =>
      this.#rpc.error(ChainErrorCode.wrongChain, `${fact}: check --chain and --rpc of \`swarm wallet setup\``)
    const servedChainId = await this.#rpc.number('eth_chainId')
    if (servedChainId !== BigInt(id)) throw wrongChainError(`serves chain ${servedChainId}, but ${name} is chain ${id}`)
    // A transaction to an address without code succeeds, and does nothing.
    for (const address of [SETTLEMENT, COLLECTOR, token.address]) {
      const code = await this.#rpc.call('eth_getCode', address, 'latest')
      if (typeof code !== 'string' || code.length <= 2) throw wrongChainError(`has no contract at ${address}`)
    }
    this.#isChainVerified = true
  }
}
