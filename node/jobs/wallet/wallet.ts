/** The node's wallet. Until its owner sets it up, it loads no library and contacts nobody. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { type Channel, type ChannelEffect, channelKey, type VoucherSigner } from '../../../protocol/payment/channel.ts'
import { TEST_CURRENCY } from '../../../protocol/payment/money.ts'
import type { WalletInfo } from '../../../protocol/payment/policy.ts'
import { ChainErrorCode, isTransient } from '../../core/chain/errors.ts'
import { MINUTE_MS } from '../../core/text/duration.ts'
import { Queue } from '../../core/queues.ts'
import { settleWithin, within } from '../../core/waiting.ts'
import type { Account, WalletWarnings } from './account.ts'
import type { WalletOptions } from './channels.ts'
import { refused, SETUP } from './errors.ts'
import type { MonthlyClaims } from './files.ts'
import type { Providers, RefundAnswer } from './refund-request.ts'
import type { Claimed, Sent, WalletSend, WalletSetup, WalletView, Withdrawn } from './schema.ts'

const UPKEEP_MS = 10 * MINUTE_MS
const LAST_CLAIM_MS = 10_000
/** A requester waits ten seconds for an answer, and then asks again. */
const REFUND_ANSWER_MS = 5_000
/** Anybody can ask, and each request reads the chain. */
const MAX_REFUNDS = 4

export class Wallet {
  readonly #options: WalletOptions
  /** Commands and upkeep. Effects do not wait for them. */
  readonly #queue = new Queue()
  /** Upkeep's search for deposits, for which no claim or command waits. */
  readonly #searches = new Queue()
  /** The state machines repeat an effect while it is under way. */
  readonly #effects = new Map<string, Promise<void>>()
  readonly #refunds = new Map<string, Promise<RefundAnswer>>()
  readonly #closed = new AbortController()
  #providers: Providers = { askRefund: () => Promise.resolve('offline'), peers: () => [] }
  #account: Account | undefined
  /** Why the wallet's files cannot be used. Unpaid jobs still run. */
  #damage: Error | undefined
  #refundFailure: string | undefined
  #timer: NodeJS.Timeout | undefined
  #nextUpkeep: Promise<void> | undefined
  #isClosed = false

  readonly vouchers: VoucherSigner = {
    sign: (channel, totalMicro) => this.#account?.signer.sign(channel, totalMicro),
    verify: (channel, voucher) => this.#account?.signer.verify(channel, voucher) ?? false
  }

  private constructor(options: WalletOptions) {
    this.#options = options
  }

  static async open(options: WalletOptions): Promise<Wallet> {
    const wallet = new Wallet(options)
    if (!['wallet.key', 'wallet.json'].some((name) => existsSync(join(options.dataDir, name)))) return wallet
    try {
      wallet.#account = (await import('./account.ts')).Account.open(options)
    } catch (error) {
      wallet.#damage = error as Error
    }
    return wallet
  }

  /** Call it once the node has a network. */
  connect(providers: Providers): void {
    this.#providers = providers
  }

  /** Call it once the state machines run. */
  start(): void {
    if (this.#account === undefined) return
    this.#options.report({ type: 'wallet', wallet: this.info })
    this.#timer ??= setInterval(() => void this.upkeep(), UPKEEP_MS).unref()
    void this.upkeep()
  }

  get info(): WalletInfo | undefined {
    return this.#account?.info
  }

  get damage(): string | undefined {
    return this.#damage?.message
  }

  get warnings(): WalletWarnings {
    return this.#account?.warnings ?? { failing: this.damage }
  }

  /** By the month in which this node saw them on the chain. Includes test tokens. @throws WalletError */
  claims(): MonthlyClaims[] {
    if (this.#damage !== undefined) throw this.#damage
    return structuredClone(this.#account?.channels.saved.claims ?? [])
  }

  /** Returns at once, and reports later. */
  handle(effect: ChannelEffect): void {
    const { channel } = effect
    const key = `${channelKey(channel)} ${effect.type === 'fundChannel' ? effect.balanceMicro : ''}`
    if (this.#effects.has(key) || this.#isClosed) return
    const done = this.#run(effect)
      .finally(() => this.#effects.delete(key))
      .catch((error: Error) => {
        if (this.#isClosed) return
        this.#options.report({ type: 'channelFailed', channel, reason: error.message, isTransient: isTransient(error) })
      })
    this.#effects.set(key, done)
  }

  async #run(effect: ChannelEffect): Promise<void> {
    const account = this.#usable()
    try {
      if (await account.run(effect)) void this.upkeep()
    } catch (error) {
      if (account === this.#account) throw error
      // New settings have interrupted it.
      await this.#run(effect)
    }
  }

  /** Claims, refunds and completes withdrawals, as far as they are due. */
  upkeep(): Promise<void> {
    this.#nextUpkeep ??= this.#queue
      .run(async () => {
        this.#nextUpkeep = undefined
        if (!this.#isClosed) await this.#account?.upkeep()
      })
      .then(async () => await this.#searches.run(async () => await this.#recover()))
    return this.#nextUpkeep
  }

  async #recover(): Promise<void> {
    const account = this.#account
    if (this.#isClosed || account === undefined) return
    await (await import('./recovery.ts')).recover(account.channels)
  }

  async setup(asked: WalletSetup): Promise<WalletView> {
    if (this.#options.isEphemeral)
      throw refused('a node with a join token or a project key would lose its wallet: set it up on a permanent node')
    await this.#queue.run(async () => {
      const { Account } = await import('./account.ts')
      const { chain, currency = TEST_CURRENCY } = this.info ?? {}
      if (currency !== TEST_CURRENCY && (asked.chain ?? chain) !== chain) await this.#requireAllChannels()
      const account = await Account.setUp(this.#options, asked, this.#account)
      this.#account?.close()
      this.#account = account
      this.#damage = undefined
      if (this.#isClosed) account.close()
      else this.start()
    })
    return await this.view()
  }

  async view(): Promise<WalletView> {
    const account = this.#usable()
    account.checkKey()
    const problem = await (await import('./recovery.ts')).searchProblem(account.channels)
    const view = await account.view()
    return problem === undefined ? view : { ...view, warnings: [...view.warnings, problem] }
  }

  async claim(): Promise<Claimed> {
    return await this.#queue.run(async () => await this.#usable().claim('asked'))
  }

  async withdraw(): Promise<Withdrawn> {
    return await this.#queue.run(async () => {
      const account = this.#usable()
      account.checkKey()
      return await (await import('./withdrawal.ts')).withdrawAll(account, this.#providers, this.#closed.signal)
    })
  }

  /** Answers the request of a channel's requester. A refund that takes longer goes on. */
  async refund(channel: Channel): Promise<RefundAnswer> {
    const account = this.#account
    if (account === undefined || this.#isClosed) return 'refused'
    const key = channelKey(channel)
    let done = this.#refunds.get(key)
    if (done === undefined) {
      if (this.#refunds.size >= MAX_REFUNDS) return 'working'
      done = import('./refunds.ts')
        .then(async ({ refund }) => await refund(account.channels, channel))
        .catch((error: Error & { code?: string }): RefundAnswer => {
          // Only the owner learns the reason, since it names the endpoint.
          const reason = `a refund failed: ${error.message}`
          if (!this.#isClosed && reason !== this.#refundFailure) this.#options.emit({ event: 'wallet:failed', reason })
          this.#refundFailure = reason
          // The requester then asks again, for as long as it waits.
          return error.code === ChainErrorCode.unreachable ? 'working' : 'failed'
        })
        .finally(() => this.#refunds.delete(key))
      this.#refunds.set(key, done)
    }
    return (await within(REFUND_ANSWER_MS, done)) ?? 'working'
  }

  async send(asked: WalletSend): Promise<Sent> {
    return await this.#queue.run(async () => {
      if (asked.amount === 'eth') await this.#requireAllChannels()
      return await this.#usable().send(asked)
    })
  }

  async #requireAllChannels(): Promise<void> {
    const { channels } = this.#usable()
    await (await import('./recovery.ts')).requireAllChannels(channels)
  }

  /** Tells the owner by when the node must be back, if anything stays unclaimed. */
  async claimBeforeStop(): Promise<void> {
    const account = this.#account
    if (account?.risk === undefined) return
    await settleWithin(
      LAST_CLAIM_MS,
      this.#queue.run(async () => await account.claim('daily'))
    )
    account.channels.trySave()
    const { risk, warnings } = this.#usable()
    if (risk === undefined) return
    const text = [`${risk}: start this node again before then`, warnings.failing ?? []].flat().join('; ')
    this.#options.emit({ event: 'alert:raised', rule: 'claim-due', severity: 'warning', text, fix: 'swarm start' })
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#closed.abort(refused('the node is stopping: repeat the command when it runs'))
    clearInterval(this.#timer)
    this.#account?.close()
    await Promise.all([this.#queue.idle(), this.#searches.idle(), ...this.#effects.values(), ...this.#refunds.values()])
  }

  #usable(): Account {
    if (this.#account !== undefined) return this.#account
    throw this.#damage ?? refused(`this node has no wallet: create one with \`${SETUP}\``)
  }
}
