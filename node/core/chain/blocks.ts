/** Reads a chain at one block, so that the values of several calls belong together. */
import type { Address } from '../../../protocol/messages/payment.ts'
import { type Chain, COLLECTOR, SETTLEMENT } from './chains.ts'
import { ChainErrorCode } from './errors.ts'
import { hex, type Rpc } from './rpc.ts'

/** An endpoint that has stopped following its chain would hide withdrawals. */
const MAX_AGE_MS = 3_600_000
const CATCH_UP_TRIES = 20

export interface Block {
  /** Its number, as calls take it. */
  tag: string
  timeMs: number
  baseFeeWei: bigint
}

export class Blocks {
  readonly #chain: Chain
  readonly #rpc: Rpc
  #isChecked = false
  #highest = 0n
  #highestMono = 0

  constructor(chain: Chain, rpc: Rpc) {
    this.#chain = chain
    this.#rpc = rpc
  }

  /** The servers behind one URL may differ by a few blocks. `latest` waits for one that has this block. */
  seen(number: bigint): void {
    if (number < this.#highest) return
    this.#highest = number
    this.#highestMono = performance.now()
  }

  async latest(): Promise<Block> {
    const rpc = this.#rpc
    if (!this.#isChecked) await this.#check()
    // One wrong number must not disable the wallet for good. By now, a block before a real one is too old anyway.
    if (performance.now() - this.#highestMono > MAX_AGE_MS) this.#highest = 0n
    for (let tries = 0; tries < CATCH_UP_TRIES; tries++) {
      const lowest = this.#highest
      const block = (await rpc.call('eth_getBlockByNumber', 'latest', false)) as Record<string, unknown> | null
      const number = rpc.quantity(block?.['number'])
      const timeMs = Number(rpc.quantity(block?.['timestamp'])) * 1000
      // anvil makes blocks only for transactions.
      if (this.#chain.name !== 'local' && timeMs < Date.now() - MAX_AGE_MS)
        throw rpc.unusable("its newest block is over an hour old by this machine's clock")
      this.seen(number)
      if (number >= lowest) return { tag: hex(number), timeMs, baseFeeWei: rpc.quantity(block?.['baseFeePerGas']) }
      await rpc.pause(500)
    }
    this.#isChecked = false
    const reset = '; if you have reset the chain, delete wallet-transaction.json and restart the node'
    throw rpc.unusable(`it went back to a block before ${this.#highest}${this.#chain.name === 'local' ? reset : ''}`)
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

  async #check(): Promise<void> {
    const { name, id, token } = this.#chain
    const wrong = (fact: string): Error =>
      this.#rpc.error(ChainErrorCode.wrongChain, `${fact}: check --chain and --rpc of \`swarm wallet setup\``)
    const served = await this.#rpc.number('eth_chainId')
    if (served !== BigInt(id)) throw wrong(`serves chain ${served}, but ${name} is chain ${id}`)
    // A transaction to an address without code succeeds, and does nothing.
    for (const address of [SETTLEMENT, COLLECTOR, token.address]) {
      const code = await this.#rpc.call('eth_getCode', address, 'latest')
      if (typeof code !== 'string' || code.length <= 2) throw wrong(`has no contract at ${address}`)
    }
    this.#isChecked = true
  }
}
