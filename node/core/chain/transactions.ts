/**
 * Sends a wallet's transactions, one at a time.
 *
 * Each is planned from the state at one block, and takes the wallet's nonce at that same block. So a transaction that
 * is still pending from before a crash has the same nonce, and at most one of the two takes effect.
 */
import { Transaction } from 'micro-eth-signer'
import type { Address } from '../../../protocol/messages/payment.ts'
import { Queue } from '../turns.ts'
import type { Block, Blocks } from './blocks.ts'
import { type Chain, formatEther } from './chains.ts'
import { ChainError, ChainErrorCode } from './errors.ts'
import { addressOf, checksummed } from './keys.ts'
import { hex, type Rpc } from './rpc.ts'

const CONFIRM_MS = 90_000
const POLL_MS = 500
/** Stays behind when all ETH is sent, since Base charges a fee for L1 data on top of the gas. */
const L1_RESERVE_WEI = 10n ** 12n

export interface Call {
  to: Address
  data: string
  /** The tokens that it moves. */
  micro: number
  sendsAllEther?: boolean
  /** Whether a retry after its success would pay again. */
  isTransfer?: boolean
}

/** Undefined if there is nothing to do. */
export type Plan = (block: Block, nonce: bigint) => Promise<Call | undefined>

/** A transaction that succeeded. */
export interface Sent {
  hash: string
  feeWei: bigint
  micro: number
}

export interface SenderOptions {
  chain: Chain
  key: string
  /** How long to wait for a transaction's block. */
  confirmMs?: number
}

export class Sender {
  readonly address: Address
  readonly #chain: Chain
  readonly #key: string
  readonly #confirmMs: number
  readonly #rpc: Rpc
  readonly #blocks: Blocks
  readonly #queue = new Queue()

  constructor({ chain, key, confirmMs = CONFIRM_MS }: SenderOptions, rpc: Rpc, blocks: Blocks) {
    this.address = addressOf(key)
    this.#chain = chain
    this.#key = key
    this.#confirmMs = confirmMs
    this.#rpc = rpc
    this.#blocks = blocks
  }

  async send(plan: Plan): Promise<Sent | undefined> {
    return await this.#queue.run(async () => {
      const { block, nonce, followsPending } = await this.#nextNonce()
      const call = await plan(block, nonce)
      if (call === undefined) return undefined
      if (followsPending && call.isTransfer === true)
        throw new ChainError(
          ChainErrorCode.refused,
          'nothing more was sent, because an earlier transaction has just been confirmed: check the balance in `swarm wallet`'
        )
      const hash = await this.#broadcast(call, block, nonce)
      return hash === undefined ? undefined : { hash, feeWei: await this.#confirm(hash), micro: call.micro }
    })
  }

  /** The wallet's nonce at the latest block, and whether the endpoint has an unconfirmed transaction with it. */
  async state(): Promise<{ block: Block; nonce: bigint; isPending: boolean }> {
    const block = await this.#blocks.latest()
    const nonce = await this.#rpc.number('eth_getTransactionCount', this.address, block.tag)
    const pending = await this.#rpc.number('eth_getTransactionCount', this.address, 'pending')
    return { block, nonce, isPending: pending > nonce }
  }

  /** Gives a pending transaction some time. After that, the next one replaces it. */
  async #nextNonce(): Promise<{ block: Block; nonce: bigint; followsPending: boolean }> {
    const deadline = performance.now() + this.#confirmMs / 3
    const first = await this.state()
    let last = first
    while (last.isPending && performance.now() <= deadline) {
      await this.#rpc.pause(POLL_MS)
      last = await this.state()
    }
    return { ...last, followsPending: last.nonce > first.nonce }
  }

  async #broadcast(
    { to, data, sendsAllEther = false }: Call,
    block: Block,
    nonce: bigint
  ): Promise<string | undefined> {
    const { id, name, maxFeeWei } = this.#chain
    const balance = await this.#rpc.number('eth_getBalance', this.address, block.tag)
    if (balance === 0n && sendsAllEther) return undefined
    if (balance === 0n) throw this.#noGas(balance)
    const draft = { from: this.address, to, data, value: hex(sendsAllEther ? 1n : 0n) }
    const gasLimit = ((await this.#rpc.number('eth_estimateGas', draft, block.tag)) * 13n) / 10n
    // Never zero, so that doubling raises it.
    const tip = (await this.#rpc.number('eth_maxPriorityFeePerGas')) + 1n
    if (gasLimit === 0n) throw this.#rpc.unusable('its response is malformed')
    for (let factor = 1n; ; factor *= 2n) {
      const fees = { maxFeePerGas: (2n * block.baseFeeWei + tip) * factor, maxPriorityFeePerGas: tip * factor }
      const feeWei = gasLimit * fees.maxFeePerGas
      if (feeWei > maxFeeWei)
        throw new ChainError(
          ChainErrorCode.feeTooHigh,
          `the fee on ${name} could reach ${formatEther(feeWei)}, above the cap of ${formatEther(maxFeeWei)}: try again later`
        )
      const value = sendsAllEther ? balance - feeWei - L1_RESERVE_WEI : 0n
      if (sendsAllEther && value <= 0n) return undefined
      if (feeWei > balance) throw this.#noGas(balance)
      const fields = { chainId: BigInt(id), nonce, to, data, value, gasLimit, ...fees }
      // The library's strict mode limits nonces to what a person would reach.
      const signed = Transaction.prepare(fields, false).signBy(this.#key)
      try {
        await this.#rpc.call('eth_sendRawTransaction', signed.toHex())
      } catch (error) {
        const { code, message } = error as ChainError
        if (/underpriced|less than block base fee/i.test(message)) continue
        if (/insufficient funds/i.test(message)) throw this.#noGas(balance)
        // If a response was lost, only the receipt shows whether the transaction arrived.
        if (code === ChainErrorCode.refused && !/already|known transaction|nonce too low/i.test(message)) throw error
      }
      return signed.hash.replace(/^(?:0x)?/, '0x')
    }
  }

  /** Resolves with the fee. */
  async #confirm(hash: string): Promise<bigint> {
    const rpc = this.#rpc
    const subject = `transaction ${hash} on ${this.#chain.name}`
    const advice = 'check `swarm wallet` before you try again'
    const deadline = performance.now() + this.#confirmMs
    const pending = new ChainError(
      ChainErrorCode.pending,
      `${subject} is unconfirmed, and may still succeed: ${advice}`
    )
    for (let delayMs = 50; performance.now() < deadline; delayMs = Math.min(2 * delayMs, 4 * POLL_MS)) {
      const found = await rpc.call('eth_getTransactionReceipt', hash).catch(() => null)
      const { blockNumber, status, gasUsed, effectiveGasPrice, l1Fee } = (found ?? {}) as Record<string, unknown>
      if (typeof blockNumber === 'string') {
        this.#blocks.seen(rpc.quantity(blockNumber))
        if (rpc.quantity(status) !== 1n) throw new ChainError(ChainErrorCode.refused, `${subject} reverted: ${advice}`)
        return rpc.quantity(gasUsed) * rpc.quantity(effectiveGasPrice) + rpc.quantity(l1Fee ?? '0x0')
      }
      await rpc.pause(delayMs).catch(() => {
        throw pending
      })
    }
    throw pending
  }

  #noGas(balance: bigint): ChainError {
    return new ChainError(
      ChainErrorCode.noGas,
      `the wallet has ${formatEther(balance)}, too little for the fee: send ETH on ${this.#chain.name} to ${checksummed(this.address)}`
    )
  }
}
