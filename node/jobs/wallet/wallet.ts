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
import { refused, WALLET_SETUP_COMMAND } from './errors.ts'
import type { MonthlyClaims } from './files.ts'
import type { Providers, RefundResponse } from './refund-request.ts'
import type { Claimed, Sent, WalletSend, WalletSetup, WalletView, Withdrawn } from './schema.ts'

const UPKEEP_INTERVAL_MS = 10 * MINUTE_MS
const LAST_CLAIM_TIMEOUT_MS = 10_000
/**
 * How long a refund may take before the response is `working`. A requester times out after ten seconds, and then
 * retries.
 */
const REFUND_RESPONSE_MS = 5_000
/** Limits concurrent refunds, because anybody can request one and each request reads the chain. */
const MAX_CONCURRENT_REFUNDS = 4

export class Wallet {
  readonly #options: WalletOptions
  /**
   * Serializes commands and periodic maintenance. Effects (the state machines' requests to fund or read a channel)
   * bypass it.
   */
  readonly #queue = new Queue()
  /** Serializes the periodic search for deposits, so that claims and commands do not wait for it. */
  readonly #searches = new Queue()
  /** The effects in progress. Deduplicates them, since the state machines repeat an effect until it completes. */
  readonly #effects = new Map<string, Promise<void>>()
  readonly #refunds = new Map<string, Promise<RefundResponse>>()
  readonly #closed = new AbortController()
  #providers: Providers = { askRefund: () => Promise.resolve('offline'), peers: () => [] }
  #account: Account | undefined
  /** Why the wallet's files cannot be used. Unpaid jobs still run. */
  #loadError: Error | undefined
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
      wallet.#loadError = error as Error
    }
    return wallet
  }

  /** Call this once the node's network is up. */
  connect(providers: Providers): void {
    this.#providers = providers
  }

  /** Call this once the state machines are running. */
  start(): void {
    if (this.#account === undefined) return
    this.#options.report({ type: 'wallet', wallet: this.info })
    this.#timer ??= setInterval(() => void this.upkeep(), UPKEEP_INTERVAL_MS).unref()
    void this.upkeep()
  }

  get info(): WalletInfo | undefined {
    return this.#account?.info
  }

  /** Why the wallet's files could not be loaded, if so. */
  get damage(): string | undefined {
    return this.#loadError?.message
  }

  get warnings(): WalletWarnings {
    return this.#account?.warnings ?? { failing: this.damage }
  }

  /**
   * Claim totals, grouped by the month in which this node saw them on the chain. Includes test tokens.
   * @throws WalletError
   */
  claims(): MonthlyClaims[] {
    if (this.#loadError !== undefined) throw this.#loadError
    return structuredClone(this.#account?.channels.saved.claims ?? [])
  }

  /** Starts an effect and returns immediately. The outcome is reported through `report`. */
  handle(effect: ChannelEffect): void {
    const { channel } = effect
    const key = `${channelKey(channel)} ${effect.type === 'fundChannel' ? effect.balanceMicro : ''}`
    if (this.#effects.has(key) || this.#isClosed) return
    const pending = this.#run(effect)
      .finally(() => this.#effects.delete(key))
      .catch((error: Error) => {
        if (this.#isClosed) return
        this.#options.report({ type: 'channelFailed', channel, reason: error.message, isTransient: isTransient(error) })
      })
    this.#effects.set(key, pending)
  }

  async #run(effect: ChannelEffect): Promise<void> {
    const account = this.#requireAccount()
    try {
      if (await account.run(effect)) void this.upkeep()
    } catch (error) {
      if (account === this.#account) throw error
      // A settings change replaced the account and interrupted the effect, so retry it.
      await this.#run(effect)
    }
  }

  /** Runs the claims, refunds and withdrawal completions that are due. */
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

  async setup(request: WalletSetup): Promise<WalletView> {
    if (this.#options.isEphemeral)
      throw refused('a node with a join token or a project key would lose its wallet: set it up on a permanent node')
    await this.#queue.run(async () => {
      const { Account } = await import('./account.ts')
      const { chain, currency = TEST_CURRENCY } = this.info ?? {}
      if (currency !== TEST_CURRENCY && (request.chain ?? chain) !== chain) await this.#requireAllChannels()
      const account = await Account.setUp(this.#options, request, this.#account)
      this.#account?.close()
      this.#account = account
      this.#loadError = undefined
      if (this.#isClosed) account.close()
      else this.start()
    })
    return await this.view()
  }

  async view(): Promise<WalletView> {
    const account = this.#requireAccount()
    account.checkKey()
    const problem = await (await import('./recovery.ts')).searchProblem(account.channels)
    const view = await account.view()
    return problem === undefined ? view : { ...view, warnings: [...view.warnings, problem] }
  }

  async claim(): Promise<Claimed> {
    return await this.#queue.run(async () => await this.#requireAccount().claim('asked'))
  }

  async withdraw(): Promise<Withdrawn> {
    return await this.#queue.run(async () => {
      const account = this.#requireAccount()
      account.checkKey()
      return await (await import('./withdrawal.ts')).withdrawAll(account, this.#providers, this.#closed.signal)
    })
  }

  /** Handles a requester's refund request. A slow refund continues in the background after the response. */
  async refund(channel: Channel): Promise<RefundResponse> {
    const account = this.#account
    if (account === undefined || this.#isClosed) return 'refused'
    const key = channelKey(channel)
    let pending = this.#refunds.get(key)
    if (pending === undefined) {
      if (this.#refunds.size >= MAX_CONCURRENT_REFUNDS) return 'working'
      pending = import('./refunds.ts')
        .then(async ({ refund }) => await refund(account.channels, channel))
        .catch((error: Error & { code?: string }): RefundResponse => {
          // Only the owner sees the reason, since it names the RPC endpoint.
          const reason = `a refund failed: ${error.message}`
          if (!this.#isClosed && reason !== this.#refundFailure) this.#options.emit({ event: 'wallet:failed', reason })
          this.#refundFailure = reason
          // `working` makes the requester retry until its own deadline.
          return error.code === ChainErrorCode.unreachable ? 'working' : 'failed'
        })
        .finally(() => this.#refunds.delete(key))
      this.#refunds.set(key, pending)
    }
    return (await within(REFUND_RESPONSE_MS, pending)) ?? 'working'
  }

  async send(request: WalletSend): Promise<Sent> {
    return await this.#queue.run(async () => {
      if (request.amount === 'eth') await this.#requireAllChannels()
      return await this.#requireAccount().send(request)
    })
  }

  async #requireAllChannels(): Promise<void> {
    const { channels } = this.#requireAccount()
    await (await import('./recovery.ts')).requireAllChannels(channels)
  }

  /**
   * Attempts a last claim before shutdown. If anything stays unclaimed, warns the owner by when the node must run
   * again.
   */
  async claimBeforeStop(): Promise<void> {
    const account = this.#account
    if (account?.risk === undefined) return
    await settleWithin(
      LAST_CLAIM_TIMEOUT_MS,
      this.#queue.run(async () => await account.claim('daily'))
    )
    account.channels.trySave()
    const { risk, warnings } = this.#requireAccount()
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

  #requireAccount(): Account {
    if (this.#account !== undefined) return this.#account
    throw this.#loadError ?? refused(`this node has no wallet: create one with \`${WALLET_SETUP_COMMAND}\``)
  }
}
