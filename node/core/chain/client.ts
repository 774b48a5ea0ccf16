/**
 * One wallet's calls to the payment channel contract and the token. A payer deposits into a channel and signs vouchers
 * for cumulative amounts. The receiver claims with a voucher, and settling pays out its claims.
 */
import { ethHex } from 'micro-eth-signer'
import type { Address } from '../../../protocol/messages/payment.ts'
import {
  type Channel,
  type ChannelFunds,
  type IncomingChannel,
  WITHDRAW_DELAY_MS
} from '../../../protocol/payment/channel.ts'
import { formatAmount } from '../text/money.ts'
import { callData, type FunctionName } from './abi.ts'
import { type Block, Blocks } from './blocks.ts'
import { type Chain, COLLECTOR, SETTLEMENT } from './chains.ts'
import { ChannelFinder } from './channel-finder.ts'
import { ChainError, ChainErrorCode } from './errors.ts'
import { checksummed } from './keys.ts'
import { Rpc, type RpcOptions } from './rpc.ts'
import { channelId, collectorData, configOf } from './signatures.ts'
import { type Call, type Observer, type OnSigned, Sender, type SenderOptions, type Sent } from './transactions.ts'

/** The gas of a claim plus its settlement, measured on the real contract. */
const CLAIM_GAS = 130_000n
const AUTHORIZATION_TTL_MS = 3_600_000

type ChannelCallBuilder = (funds: ChannelFunds, config: unknown[]) => Call | undefined

export type ChainClientOptions = RpcOptions & SenderOptions

/**
 * Methods that send a transaction wait until it is mined, and resolve with undefined if there is nothing to do. All
 * except `sendTokens` specify a target state, so they are safe to retry after any failure. Errors are `ChainError`s.
 */
export class ChainClient {
  readonly address: Address
  readonly finder: ChannelFinder
  readonly #chain: Chain
  readonly #key: string
  readonly #rpc: Rpc
  readonly #blocks: Blocks
  readonly #sender: Sender

  constructor(options: ChainClientOptions) {
    this.#chain = options.chain
    this.#key = options.key
    this.#rpc = new Rpc(options)
    this.#blocks = new Blocks(options.chain, this.#rpc)
    this.#sender = new Sender(options, this.#rpc, this.#blocks)
    this.address = this.#sender.address
    this.finder = new ChannelFinder(options.chain, this.address, this.#rpc, this.#blocks)
  }

  /** Rejects unless the endpoint serves this chain with its contracts. The other methods check that too. */
  async check(): Promise<void> {
    await this.#blocks.latest()
  }

  /** The timestamp of the latest block. */
  async nowMs(): Promise<number> {
    return (await this.#blocks.latest()).timeMs
  }

  async balances(address: Address = this.address): Promise<{ tokenMicro: number; gasWei: bigint }> {
    const block = await this.#blocks.latest()
    const gasWei = await this.#rpc.number('eth_getBalance', address, block.tag)
    return { tokenMicro: await this.#tokenBalance(block, address), gasWei }
  }

  /** Whether this wallet has a transaction that is not mined yet. */
  async isPending(): Promise<boolean> {
    return (await this.#sender.state()).isPending
  }

  /** Resends a transaction that an outage or a restart left unconfirmed. Rejects if it is still pending. */
  async resend(): Promise<void> {
    await this.#sender.resend()
  }

  /**
   * Like `resend`, for this channel's refund or withdrawal, so that no lease starts on a deposit that is about to be
   * withdrawn.
   */
  async resendOutflow(channel: Channel): Promise<void> {
    await this.#sender.resendOutflow(this.#idOf(channel))
  }

  observe(observer: Observer): void {
    this.#sender.observer = observer
  }

  /** Notifies the observer if the last transaction was mined while no caller was waiting for it. */
  async checkLastTransaction(): Promise<void> {
    await this.#sender.checkLast()
  }

  async read(channel: Channel): Promise<ChannelFunds> {
    return await this.#readFunds(await this.#blocks.latest(), channel)
  }

  /** The amount that the receiver has claimed, but that has not been paid out yet. */
  async unsettledMicro(receiver: Address): Promise<number> {
    return await this.#unsettled(await this.#blocks.latest(), receiver)
  }

  /** The estimated fee of a claim plus its settlement. */
  async claimFeeWei(): Promise<bigint> {
    const { baseFeeWei } = await this.#blocks.latest()
    return CLAIM_GAS * (baseFeeWei + (await this.#rpc.number('eth_maxPriorityFeePerGas')))
  }

  /** Tops the channel up to `balanceMicro`. */
  async fund(channel: Channel, balanceMicro: number): Promise<Sent | undefined> {
    return await this.#sender.send(async (block, nonce) => {
      const funds = await this.#readFunds(block, channel)
      const micro = balanceMicro - funds.balanceMicro
      if (micro <= 0) return undefined
      await this.#requireTokens(block, micro)
      const value = BigInt(micro)
      // Anyone who sees an authorization can submit it. A retry uses the same salt, so the token accepts only one of
      // them.
      const salt = (nonce << 128n) + BigInt(funds.balanceMicro)
      const validBefore = BigInt(Math.max(block.timeMs, Date.now()) + AUTHORIZATION_TTL_MS) / 1000n
      const authorization = collectorData(this.#chain, this.#key, channel, { value, validBefore, salt })
      return contractCall(micro, 'deposit', configOf(this.#chain, channel), value, COLLECTOR, authorization)
    })
  }

  /**
   * Claims the earned amount, capped by the voucher and the balance. The payer can no longer withdraw claimed funds.
   */
  async claim({ channel, voucher, earnedMicro }: IncomingChannel, onSigned?: OnSigned): Promise<Sent | undefined> {
    const buildCall: ChannelCallBuilder = ({ balanceMicro, claimedMicro }, config) => {
      const total = Math.min(earnedMicro, voucher.totalMicro, balanceMicro)
      const row = [[config, BigInt(voucher.totalMicro)], ethHex.decode(voucher.signature), BigInt(total)]
      return total > claimedMicro ? contractCall(total - claimedMicro, 'claim', [row]) : undefined
    }
    return await this.#updateChannel(channel, buildCall, onSigned)
  }

  /** Pays out all claims of a receiver. */
  async settle(receiver: Address): Promise<Sent | undefined> {
    return await this.#sender.send(async (block) => {
      const micro = await this.#unsettled(block, receiver)
      return micro > 0 ? contractCall(micro, 'settle', receiver, this.#chain.token.address) : undefined
    })
  }

  /** For a provider: returns the balance above `keepMicro` to the payer at once. */
  async refund(channel: Channel, keepMicro: number, onSigned?: OnSigned): Promise<Sent | undefined> {
    const buildCall: ChannelCallBuilder = (funds, config) => {
      const micro = surplus(funds, keepMicro)
      if (micro <= 0) return undefined
      return { ...contractCall(micro, 'refund', config, BigInt(micro)), takesFrom: this.#idOf(channel) }
    }
    return await this.#updateChannel(channel, buildCall, onSigned)
  }

  /** For a payer: starts a delayed withdrawal of the balance above `keepMicro`. */
  async startWithdrawal(channel: Channel, keepMicro = 0): Promise<Sent | undefined> {
    return await this.#updateChannel(channel, (funds, config) => {
      const micro = funds.withdrawableAt === undefined ? surplus(funds, keepMicro) : 0
      if (micro <= 0) return undefined
      return { ...contractCall(micro, 'initiateWithdraw', config, BigInt(micro)), takesFrom: this.#idOf(channel) }
    })
  }

  /** Does nothing before the delay has passed. */
  async finishWithdrawal(channel: Channel): Promise<Sent | undefined> {
    return await this.#sender.send(async (block) => {
      const funds = await this.#readFunds(block, channel)
      if (funds.withdrawableAt === undefined || funds.withdrawableAt > block.timeMs) return undefined
      const micro = Math.min(funds.withdrawalMicro ?? 0, surplus(funds, 0))
      return contractCall(micro, 'finalizeWithdraw', configOf(this.#chain, channel))
    })
  }

  async sendTokens(to: Address, amount: number | 'all'): Promise<Sent | undefined> {
    return await this.#sender.send(async (block) => {
      const micro = amount === 'all' ? await this.#tokenBalance(block, this.address) : amount
      if (micro === 0) return undefined
      await this.#requireTokens(block, micro)
      return { to: this.#chain.token.address, data: callData('transfer', to, BigInt(micro)), micro, isTransfer: true }
    })
  }

  /** Sends all ETH, minus the maximum fee of this transaction. */
  async sendEther(to: Address): Promise<Sent | undefined> {
    return await this.#sender.send(() => Promise.resolve({ to, data: '0x', micro: 0, sendsAllEther: true }))
  }

  close(): void {
    this.#rpc.close()
  }

  async #updateChannel(
    channel: Channel,
    buildCall: ChannelCallBuilder,
    onSigned?: OnSigned
  ): Promise<Sent | undefined> {
    const config = configOf(this.#chain, channel)
    return await this.#sender.send(async (block) => buildCall(await this.#readFunds(block, channel), config), onSigned)
  }

  #idOf(channel: Channel): string {
    return ethHex.encode(channelId(this.#chain, channel))
  }

  async #readFunds(block: Block, channel: Channel): Promise<ChannelFunds> {
    if (channel.chain !== this.#chain.name)
      throw new ChainError(ChainErrorCode.wrongChain, `the channel is not on ${this.#chain.name}, the wallet's chain`)
    const id = channelId(this.#chain, channel)
    const [[balanceMicro, claimedMicro], [withdrawalMicro, sinceSeconds]] = await Promise.all([
      this.#readUintPair(block, 'channels', id),
      this.#readUintPair(block, 'pendingWithdrawals', id)
    ])
    if (sinceSeconds === 0) return { balanceMicro, claimedMicro }
    return { balanceMicro, claimedMicro, withdrawableAt: sinceSeconds * 1000 + WITHDRAW_DELAY_MS, withdrawalMicro }
  }

  async #unsettled(block: Block, receiver: Address): Promise<number> {
    const [claimed, settled] = await this.#readUintPair(block, 'receivers', receiver, this.#chain.token.address)
    return claimed - settled
  }

  async #readUintPair(block: Block, name: FunctionName, ...values: unknown[]): Promise<[number, number]> {
    return (await this.#blocks.view(block, SETTLEMENT, callData(name, ...values), 2)) as [number, number]
  }

  async #tokenBalance(block: Block, address: Address): Promise<number> {
    return (await this.#blocks.view(block, this.#chain.token.address, callData('balanceOf', address), 1))[0]!
  }

  async #requireTokens(block: Block, micro: number): Promise<void> {
    const { name, currency } = this.#chain
    const held = await this.#tokenBalance(block, this.address)
    if (held < micro)
      throw new ChainError(
        ChainErrorCode.noTokens,
        `the wallet has ${formatAmount(held, currency)} and needs ${formatAmount(micro, currency)}: send USDC on ${name} to ${checksummed(this.address)}`
      )
  }
}

function contractCall(micro: number, name: FunctionName, ...values: unknown[]): Call {
  return { to: SETTLEMENT, data: callData(name, ...values), micro }
}

function surplus({ balanceMicro, claimedMicro }: ChannelFunds, keepMicro: number): number {
  return balanceMicro - Math.max(claimedMicro, keepMicro)
}
