/**
 * Sends a wallet's transactions, one at a time.
 *
 * A signed transaction is sent again, also after a restart, until its nonce is used. Only then is the next one planned,
 * from the state at one block and with the nonce at that same block. So if an endpoint lags or a transaction has to be
 * replaced, both have the same nonce, and at most one takes effect.
 */
import { Transaction } from 'micro-eth-signer'
import type { Address } from '../../../protocol/messages/payment.ts'
import { Queue } from '../queues.ts'
import type { Block, Blocks } from './blocks.ts'
import { type Chain, formatEther } from './chains.ts'
import { ChainError, ChainErrorCode, isRefusal } from './errors.ts'
import { addressOf, checksummed } from './keys.ts'
import { LastTransaction, type Signed } from './last-transaction.ts'
import { hex, type Rpc } from './rpc.ts'

const CONFIRM_MS = 90_000
const MAX_POLL_MS = 2_000
const RESEND_MS = 3_000
/** After this, the next transaction replaces one that no endpoint accepts. A deposit's authorization lasts as long. */
const GIVE_UP_MS = 3_600_000
/** The endpoint has the transaction, or a block has its nonce. */
const KNOWN = /already|known transaction|nonce too low/i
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
  /** The id of the channel whose deposit it takes away. */
  takesFrom?: string
}

/** Undefined if there is nothing to do. */
export type Plan = (block: Block, nonce: bigint) => Promise<Call | undefined>

/** Called once a transaction is signed, before it is saved or sent. If it throws, the transaction is discarded. */
export type OnSigned = () => void

/** A transaction that succeeded. */
export interface Sent {
  hash: string
  feeWei: bigint
  micro: number
}

export interface Observer {
  /** Before a transaction is first sent. */
  sending: (hash: string) => void
  /** The wallet's last transaction is in a block, even if it reverted. */
  mined: (transaction: { hash: string; nonce: number; block: number }) => void
}

export interface SenderOptions {
  chain: Chain
  key: string
  /** How long to wait for a transaction's block. */
  confirmMs?: number
  /** Keeps the newest transaction across restarts. */
  transactionFile?: string
}

interface State {
  block: Block
  nonce: bigint
  /** This wallet's transaction that is still being sent. */
  open: Signed | undefined
  /** Whether that one or any other waits for its block. */
  isPending: boolean
}

interface Receipt {
  isSuccess: boolean
  feeWei: bigint
}

/** A transaction on its way. `refusal` is the endpoint's last reason for not taking it. */
interface Delivery {
  signed: Signed
  sentMono: number
  refusal?: string | undefined
}

export class Sender {
  readonly address: Address
  observer: Observer | undefined
  readonly #chain: Chain
  readonly #key: string
  readonly #confirmMs: number
  readonly #rpc: Rpc
  readonly #blocks: Blocks
  readonly #last: LastTransaction
  readonly #queue = new Queue()
  /** The hash of the last transaction that was seen in a block. */
  #mined: string | undefined

  constructor({ chain, key, confirmMs = CONFIRM_MS, transactionFile }: SenderOptions, rpc: Rpc, blocks: Blocks) {
    this.address = addressOf(key)
    this.#chain = chain
    this.#key = key
    this.#confirmMs = confirmMs
    this.#rpc = rpc
    this.#blocks = blocks
    this.#last = new LastTransaction(transactionFile)
    // An endpoint that is behind this block would hide the transaction.
    blocks.seen(BigInt(this.#recent()?.block ?? 0))
  }

  async send(plan: Plan, onSigned?: OnSigned): Promise<Sent | undefined> {
    return await this.#queue.run(async () => {
      const { block, nonce, followsPending } = await this.#nextNonce()
      const call = await plan(block, nonce)
      if (call === undefined) return undefined
      if (call.isTransfer === true) this.#refuseRepeat(followsPending)
      const delivery = await this.#broadcast(call, block, nonce, onSigned)
      if (delivery === undefined) return undefined
      const { hash } = delivery.signed
      const { isSuccess, feeWei } = await this.#confirm(delivery)
      if (call.isTransfer === true) this.#last.tryWrite({ signed: this.#own() })
      if (isSuccess) return { hash, feeWei, micro: call.micro }
      throw new ChainError(
        ChainErrorCode.refused,
        `transaction ${hash} on ${this.#chain.name} reverted: check \`swarm wallet\` before you try again`
      )
    })
  }

  /** Completes a transaction that an outage or a restart has left unconfirmed. Rejects if it stays open. */
  async resend(): Promise<void> {
    if (this.#recent() === undefined) return
    const { open } = await this.#queue.run(async () => await this.#finishOpen())
    if (open !== undefined) throw this.#unconfirmed(open, "the chain's fee has risen above what it pays")
    await this.checkLast()
  }

  /** The same, but only for a refund or a withdrawal from this channel. */
  async resendOutflow(channelId: string): Promise<void> {
    const recent = this.#recent()
    if (recent?.takesFrom === channelId && recent.hash !== this.#mined) await this.resend()
  }

  /** Tells the observer if the last transaction got into a block while nobody waited for it. */
  async checkLast(): Promise<void> {
    const signed = this.#own()
    if (signed !== undefined && signed.hash !== this.#mined) await this.#receipt(signed)
  }

  /** The wallet's nonce at the latest block, and what is unconfirmed there. */
  async state(): Promise<State> {
    const block = await this.#blocks.latest()
    const nonce = await this.#rpc.number('eth_getTransactionCount', this.address, block.tag)
    const pending = await this.#rpc.number('eth_getTransactionCount', this.address, 'pending')
    const recent = this.#recent()
    const open = recent !== undefined && BigInt(recent.nonce) >= nonce ? recent : undefined
    return { block, nonce, open, isPending: pending > nonce || open !== undefined }
  }

  #own(): Signed | undefined {
    const { signed } = this.#last.read()
    return signed?.chainId === this.#chain.id && signed.from === this.address ? signed : undefined
  }

  #recent(): Signed | undefined {
    const signed = this.#own()
    // The wall clock can be set back.
    return signed !== undefined && Math.abs(Date.now() - signed.signedAt) < GIVE_UP_MS ? signed : undefined
  }

  /** Repeats `look` until it finds something. Undefined if the time runs out. */
  async #poll<T>(timeoutMs: number, look: () => Promise<T | undefined>): Promise<T | undefined> {
    const deadline = performance.now() + timeoutMs
    for (let delayMs = 50; ; delayMs = Math.min(2 * delayMs, MAX_POLL_MS)) {
      const found = await look()
      if (found !== undefined || performance.now() > deadline) return found
      await this.#rpc.pause(delayMs)
    }
  }

  /** Sends the open transaction again. Waits for its block, unless the base fee has risen beyond what it pays. */
  async #finishOpen(): Promise<State> {
    const first = await this.state()
    if (first.open === undefined) return first
    const delivery: Delivery = { signed: first.open, sentMono: -Infinity }
    const last = await this.#poll(this.#confirmMs, async () => {
      await this.#sendAgain(delivery)
      const state = await this.state()
      const canWait = state.open !== undefined && state.block.baseFeeWei <= BigInt(state.open.maxFeePerGas)
      return canWait ? undefined : state
    })
    if (last === undefined) throw this.#unconfirmed(delivery.signed, delivery.refusal)
    return last
  }

  /** Gives any other pending transaction some time. After that, the next one replaces it. */
  async #nextNonce(): Promise<{ block: Block; nonce: bigint; followsPending: boolean }> {
    const first = await this.#finishOpen()
    let last = first
    // One that is still open pays too little, so waiting would not help.
    if (first.isPending && first.open === undefined)
      await this.#poll(this.#confirmMs / 3, async () => {
        last = await this.state()
        return last.isPending ? undefined : last
      })
    // The next transaction overwrites its record.
    await this.checkLast()
    return { ...last, followsPending: last.nonce > first.nonce }
  }

  /** Refuses once, because the user may believe that an earlier transfer has failed. */
  #refuseRepeat(followsPending: boolean): void {
    const { unreportedTransfer, ...rest } = this.#last.read()
    if (unreportedTransfer === undefined && !followsPending) return
    this.#last.tryWrite(rest)
    const earlier =
      unreportedTransfer === undefined ? 'an earlier transaction' : `the earlier transfer ${unreportedTransfer}`
    throw new ChainError(
      ChainErrorCode.refused,
      `nothing more was sent, because ${earlier} may have succeeded: check the balance in \`swarm wallet\`, and repeat the command only to send again`
    )
  }

  async #broadcast(call: Call, block: Block, nonce: bigint, onSigned?: OnSigned): Promise<Delivery | undefined> {
    const { to, data, sendsAllEther = false } = call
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
      const transaction = Transaction.prepare(fields, false).signBy(this.#key)
      const signed = {
        chainId: id,
        from: this.address,
        nonce: hex(nonce),
        maxFeePerGas: hex(fees.maxFeePerGas),
        hash: transaction.hash.replace(/^(?:0x)?/, '0x'),
        bytes: transaction.toHex(),
        signedAt: Date.now(),
        block: block.tag,
        takesFrom: call.takesFrom
      }
      if (factor === 1n) onSigned?.()
      const before = this.#last.read()
      if (call.isTransfer === true) this.#last.write({ signed, unreportedTransfer: signed.hash })
      else this.#last.tryWrite({ ...before, signed })
      this.observer?.sending(signed.hash)
      const delivery: Delivery = { signed, sentMono: -Infinity }
      await this.#sendAgain(delivery)
      const { refusal = '' } = delivery
      const lacksGas = /insufficient funds/i.test(refusal)
      if (!lacksGas && !/underpriced|less than block base fee/i.test(refusal)) return delivery
      // No server takes these bytes.
      this.#last.tryWrite(before)
      if (lacksGas) throw this.#noGas(balance)
    }
  }

  /** Sends the bytes if that is due. After any error, only a block shows whether they arrived. */
  async #sendAgain(delivery: Delivery): Promise<void> {
    if (performance.now() - delivery.sentMono < RESEND_MS) return
    delivery.refusal = await this.#rpc.probe('eth_sendRawTransaction', delivery.signed.bytes).then(
      () => undefined,
      ({ message }: Error) => (KNOWN.test(message) ? undefined : message)
    )
    delivery.sentMono = performance.now()
  }

  async #confirm(delivery: Delivery): Promise<Receipt> {
    const look = async (): Promise<Receipt | undefined> => {
      const found = await this.#receipt(delivery.signed).catch(() => undefined)
      if (found === undefined) await this.#sendAgain(delivery)
      return found
    }
    // Closing the wallet ends the wait, but not the transaction.
    const receipt = await this.#poll(this.#confirmMs, look).catch(() => undefined)
    if (receipt === undefined) throw this.#unconfirmed(delivery.signed, delivery.refusal)
    return receipt
  }

  /** Undefined unless the transaction is in a block. */
  async #receipt({ hash, nonce }: Signed): Promise<Receipt | undefined> {
    const rpc = this.#rpc
    const found = await rpc.probe('eth_getTransactionReceipt', hash).catch((error: unknown) => {
      // Some endpoints answer an unknown hash with an error.
      if (!isRefusal(error)) throw error
    })
    const { blockNumber, status, gasUsed, effectiveGasPrice, l1Fee } = (found ?? {}) as Record<string, unknown>
    if (typeof blockNumber !== 'string') return undefined
    const block = rpc.quantity(blockNumber)
    const feeWei = rpc.quantity(gasUsed) * rpc.quantity(effectiveGasPrice) + rpc.quantity(l1Fee ?? '0x0')
    const isSuccess = rpc.quantity(status) === 1n
    this.#blocks.seen(block)
    this.#mined = hash
    const saved = this.#last.read()
    if (saved.signed?.hash === hash) this.#last.tryWrite({ ...saved, signed: { ...saved.signed, block: hex(block) } })
    this.observer?.mined({ hash, nonce: Number(nonce), block: Number(block) })
    return { isSuccess, feeWei }
  }

  #unconfirmed(signed: Signed, refusal: string | undefined): ChainError {
    const fact = `transaction ${signed.hash} on ${this.#chain.name} is unconfirmed, and may still succeed`
    const advice = 'this node keeps sending it, so check `swarm wallet` before you try again'
    return new ChainError(ChainErrorCode.pending, `${fact}: ${advice}${refusal === undefined ? '' : `; ${refusal}`}`)
  }

  #noGas(balance: bigint): ChainError {
    return new ChainError(
      ChainErrorCode.noGas,
      `the wallet has ${formatEther(balance)}, too little for the fee: send ETH on ${this.#chain.name} to ${checksummed(this.address)}`
    )
  }
}
