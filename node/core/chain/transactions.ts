/**
 * Sends a wallet's transactions, one at a time.
 * A signed transaction is rebroadcast, even after a restart, until its nonce is used. Only then is the next one
 * planned, from the state and the nonce at a single block. So if an endpoint lags or a transaction has to be replaced,
 * both have the same nonce, and at most one takes effect.
 */
import { Transaction } from 'micro-eth-signer'
import type { Address } from '../../../protocol/messages/payment.ts'
import { Queue } from '../queues.ts'
import type { Block, Blocks } from './blocks.ts'
import { type Chain, formatEther } from './chains.ts'
import { ChainError, ChainErrorCode, isRefusal } from './errors.ts'
import { addressOf, checksummed } from './keys.ts'
import { LastTransaction, type SignedTransaction } from './last-transaction.ts'
import { hex, type Rpc } from './rpc.ts'

const CONFIRM_TIMEOUT_MS = 90_000
const MAX_POLL_MS = 2_000
const RESEND_INTERVAL_MS = 3_000
/**
 * After this time, a transaction that no endpoint accepts is replaced by the next one. A deposit's authorization
 * expires after the same time.
 */
const GIVE_UP_MS = 3_600_000
/** Errors that mean the endpoint already has the transaction, or its nonce is already mined. */
const ALREADY_KNOWN = /already|known transaction|nonce too low/i
/** Kept in the wallet when all ETH is sent, since Base charges an L1 data fee on top of the gas. */
const L1_RESERVE_WEI = 10n ** 12n

export interface Call {
  to: Address
  data: string
  /** The token amount that the call moves, in millionths. */
  micro: number
  sendsAllEther?: boolean
  /** Whether this is a plain transfer, which is not idempotent: a retry after success would pay twice. */
  isTransfer?: boolean
  /** For a refund or withdrawal, the ID of the channel that the funds leave. */
  takesFrom?: string
}

/** Builds the call to send, from the state at `block`. Returns undefined if there is nothing to do. */
export type CallBuilder = (block: Block, nonce: bigint) => Promise<Call | undefined>

/** Called once a transaction is signed, before it is saved or sent. If it throws, the transaction is discarded. */
export type OnSigned = () => void

/** A transaction that succeeded. */
export interface Sent {
  hash: string
  feeWei: bigint
  micro: number
}

export interface Observer {
  /** Called before a transaction is first broadcast. */
  sending: (hash: string) => void
  /** Called when the wallet's last transaction is mined, even if it reverted. */
  mined: (transaction: { hash: string; nonce: number; block: number }) => void
}

export interface SenderOptions {
  chain: Chain
  key: string
  /** How long to wait for a transaction to be mined. */
  confirmMs?: number
  /** Persists the latest transaction across restarts. */
  transactionFile?: string
}

interface State {
  block: Block
  nonce: bigint
  /** The saved transaction, if it is unconfirmed and still being rebroadcast. */
  unconfirmed: SignedTransaction | undefined
  /** Whether any transaction of this wallet is waiting to be mined. */
  isPending: boolean
}

interface Receipt {
  isSuccess: boolean
  feeWei: bigint
}

/** A transaction being broadcast. `refusal` is the endpoint's latest reason for rejecting it. */
interface Delivery {
  signed: SignedTransaction
  /** When it was last broadcast, on the monotonic clock. */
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
  #lastMinedHash: string | undefined

  constructor(
    { chain, key, confirmMs = CONFIRM_TIMEOUT_MS, transactionFile }: SenderOptions,
    rpc: Rpc,
    blocks: Blocks
  ) {
    this.address = addressOf(key)
    this.#chain = chain
    this.#key = key
    this.#confirmMs = confirmMs
    this.#rpc = rpc
    this.#blocks = blocks
    this.#last = new LastTransaction(transactionFile)
    // Require endpoints to have reached the saved transaction's block. One that lags behind would hide the transaction.
    blocks.seen(BigInt(this.#recentTransaction()?.block ?? 0))
  }

  async send(buildCall: CallBuilder, onSigned?: OnSigned): Promise<Sent | undefined> {
    return await this.#queue.run(async () => {
      const { block, nonce, followsPending } = await this.#nextNonce()
      const call = await buildCall(block, nonce)
      if (call === undefined) return undefined
      if (call.isTransfer === true) this.#rejectPossibleDuplicate(followsPending)
      const delivery = await this.#broadcast(call, block, nonce, onSigned)
      if (delivery === undefined) return undefined
      const { hash } = delivery.signed
      const { isSuccess, feeWei } = await this.#confirm(delivery)
      if (call.isTransfer === true) this.#last.tryWrite({ signed: this.#savedTransaction() })
      if (isSuccess) return { hash, feeWei, micro: call.micro }
      throw new ChainError(
        ChainErrorCode.refused,
        `transaction ${hash} on ${this.#chain.name} reverted: check \`swarm wallet\` before you try again`
      )
    })
  }

  /** Resends a transaction that an outage or a restart left unconfirmed. Rejects if it remains unconfirmed. */
  async resend(): Promise<void> {
    if (this.#recentTransaction() === undefined) return
    const { unconfirmed } = await this.#queue.run(async () => await this.#finishUnconfirmed())
    if (unconfirmed !== undefined)
      throw this.#unconfirmedError(unconfirmed, "the chain's fee has risen above what it pays")
    await this.checkLast()
  }

  /** Like `resend`, but only for a refund or a withdrawal from this channel. */
  async resendOutflow(channelId: string): Promise<void> {
    const recent = this.#recentTransaction()
    if (recent?.takesFrom === channelId && recent.hash !== this.#lastMinedHash) await this.resend()
  }

  /** Notifies the observer if the last transaction was mined while no caller was waiting for it. */
  async checkLast(): Promise<void> {
    const signed = this.#savedTransaction()
    if (signed !== undefined && signed.hash !== this.#lastMinedHash) await this.#receipt(signed)
  }

  /** The wallet's nonce and unconfirmed transactions at the latest block. */
  async state(): Promise<State> {
    const block = await this.#blocks.latest()
    const nonce = await this.#rpc.number('eth_getTransactionCount', this.address, block.tag)
    const pending = await this.#rpc.number('eth_getTransactionCount', this.address, 'pending')
    const recent = this.#recentTransaction()
    const unconfirmed = recent !== undefined && BigInt(recent.nonce) >= nonce ? recent : undefined
    return { block, nonce, unconfirmed, isPending: pending > nonce || unconfirmed !== undefined }
  }

  #savedTransaction(): SignedTransaction | undefined {
    const { signed } = this.#last.read()
    return signed?.chainId === this.#chain.id && signed.from === this.address ? signed : undefined
  }

  #recentTransaction(): SignedTransaction | undefined {
    const signed = this.#savedTransaction()
    // Use the absolute difference, because the wall clock can be set back.
    return signed !== undefined && Math.abs(Date.now() - signed.signedAt) < GIVE_UP_MS ? signed : undefined
  }

  /** Calls `check` with exponential backoff until it returns a value. Returns undefined on timeout. */
  async #poll<T>(timeoutMs: number, check: () => Promise<T | undefined>): Promise<T | undefined> {
    const deadline = performance.now() + timeoutMs
    for (let delayMs = 50; ; delayMs = Math.min(2 * delayMs, MAX_POLL_MS)) {
      const found = await check()
      if (found !== undefined || performance.now() > deadline) return found
      await this.#rpc.pause(delayMs)
    }
  }

  /**
   * Rebroadcasts the unconfirmed transaction and waits until it is mined, unless the base fee has risen above its
   * maximum fee.
   */
  async #finishUnconfirmed(): Promise<State> {
    const initialState = await this.state()
    if (initialState.unconfirmed === undefined) return initialState
    const delivery: Delivery = { signed: initialState.unconfirmed, sentMono: -Infinity }
    const latestState = await this.#poll(this.#confirmMs, async () => {
      await this.#rebroadcastIfDue(delivery)
      const state = await this.state()
      const canWait =
        state.unconfirmed !== undefined && state.block.baseFeeWei <= BigInt(state.unconfirmed.maxFeePerGas)
      return canWait ? undefined : state
    })
    if (latestState === undefined) throw this.#unconfirmedError(delivery.signed, delivery.refusal)
    return latestState
  }

  /**
   * Returns the nonce for the next transaction. Waits briefly for any other pending transaction, which the next one
   * otherwise replaces.
   */
  async #nextNonce(): Promise<{ block: Block; nonce: bigint; followsPending: boolean }> {
    const initialState = await this.#finishUnconfirmed()
    let latestState = initialState
    // If the saved transaction is still unconfirmed here, it is underpriced, and waiting would not help.
    if (initialState.isPending && initialState.unconfirmed === undefined)
      await this.#poll(this.#confirmMs / 3, async () => {
        latestState = await this.state()
        return latestState.isPending ? undefined : latestState
      })
    // Check the last transaction now, because the next one overwrites its record.
    await this.checkLast()
    return { ...latestState, followsPending: latestState.nonce > initialState.nonce }
  }

  /** Rejects a transfer once if an earlier one may have succeeded without the user knowing. */
  #rejectPossibleDuplicate(followsPending: boolean): void {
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
    if (balance === 0n) throw this.#noGasError(balance)
    const draft = { from: this.address, to, data, value: hex(sendsAllEther ? 1n : 0n) }
    const gasLimit = ((await this.#rpc.number('eth_estimateGas', draft, block.tag)) * 13n) / 10n
    // Add 1 wei, so that doubling the tip always raises it.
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
      if (feeWei > balance) throw this.#noGasError(balance)
      const fields = { chainId: BigInt(id), nonce, to, data, value, gasLimit, ...fees }
      // Disable the library's strict mode, which rejects nonces higher than a human user would reach.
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
      const previousRecord = this.#last.read()
      if (call.isTransfer === true) this.#last.write({ signed, unreportedTransfer: signed.hash })
      else this.#last.tryWrite({ ...previousRecord, signed })
      this.observer?.sending(signed.hash)
      const delivery: Delivery = { signed, sentMono: -Infinity }
      await this.#rebroadcastIfDue(delivery)
      const { refusal = '' } = delivery
      const lacksGas = /insufficient funds/i.test(refusal)
      if (!lacksGas && !/underpriced|less than block base fee/i.test(refusal)) return delivery
      // No server will accept this transaction, so restore the previous record.
      this.#last.tryWrite(previousRecord)
      if (lacksGas) throw this.#noGasError(balance)
    }
  }

  /**
   * Broadcasts the transaction, at most once per `RESEND_INTERVAL_MS`. After an error, only a mined block shows whether
   * it was received.
   */
  async #rebroadcastIfDue(delivery: Delivery): Promise<void> {
    if (performance.now() - delivery.sentMono < RESEND_INTERVAL_MS) return
    delivery.refusal = await this.#rpc.probe('eth_sendRawTransaction', delivery.signed.bytes).then(
      () => undefined,
      ({ message }: Error) => (ALREADY_KNOWN.test(message) ? undefined : message)
    )
    delivery.sentMono = performance.now()
  }

  async #confirm(delivery: Delivery): Promise<Receipt> {
    const check = async (): Promise<Receipt | undefined> => {
      const found = await this.#receipt(delivery.signed).catch(() => undefined)
      if (found === undefined) await this.#rebroadcastIfDue(delivery)
      return found
    }
    // Closing the wallet ends the wait, but not the transaction.
    const receipt = await this.#poll(this.#confirmMs, check).catch(() => undefined)
    if (receipt === undefined) throw this.#unconfirmedError(delivery.signed, delivery.refusal)
    return receipt
  }

  /** Returns undefined if the transaction is not mined yet. */
  async #receipt({ hash, nonce }: SignedTransaction): Promise<Receipt | undefined> {
    const rpc = this.#rpc
    const found = await rpc.probe('eth_getTransactionReceipt', hash).catch((error: unknown) => {
      // Some endpoints return an error for an unknown hash.
      if (!isRefusal(error)) throw error
    })
    const { blockNumber, status, gasUsed, effectiveGasPrice, l1Fee } = (found ?? {}) as Record<string, unknown>
    if (typeof blockNumber !== 'string') return undefined
    const block = rpc.quantity(blockNumber)
    const feeWei = rpc.quantity(gasUsed) * rpc.quantity(effectiveGasPrice) + rpc.quantity(l1Fee ?? '0x0')
    const isSuccess = rpc.quantity(status) === 1n
    this.#blocks.seen(block)
    this.#lastMinedHash = hash
    const saved = this.#last.read()
    if (saved.signed?.hash === hash) this.#last.tryWrite({ ...saved, signed: { ...saved.signed, block: hex(block) } })
    this.observer?.mined({ hash, nonce: Number(nonce), block: Number(block) })
    return { isSuccess, feeWei }
  }

  #unconfirmedError(signed: SignedTransaction, refusal: string | undefined): ChainError {
    const fact = `transaction ${signed.hash} on ${this.#chain.name} is unconfirmed, and may still succeed`
    const advice = 'this node keeps sending it, so check `swarm wallet` before you try again'
    return new ChainError(ChainErrorCode.pending, `${fact}: ${advice}${refusal === undefined ? '' : `; ${refusal}`}`)
  }

  #noGasError(balance: bigint): ChainError {
    return new ChainError(
      ChainErrorCode.noGas,
      `the wallet has ${formatEther(balance)}, too little for the fee: send ETH on ${this.#chain.name} to ${checksummed(this.address)}`
    )
  }
}
