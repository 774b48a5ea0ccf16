/**
 * A wallet with its key on one blockchain. A requester deposits money in a payment channel and pays with signed
 * vouchers, which the provider later claims on the chain. Importing this loads the Ethereum library.
 */
import { join } from 'node:path'
import type { ChannelEffect, VoucherSigner } from '../../../protocol/payment/channel.ts'
import { TEST_CURRENCY } from '../../../protocol/payment/money.ts'
import type { WalletInfo } from '../../../protocol/payment/policy.ts'
import { CHAINS } from '../../core/chain/chains.ts'
import { addressOf, ChainClient, checksummed, newKey, voucherSigner } from '../../core/chain/index.ts'
import { omitUndefined } from '../../core/given.ts'
import { DAY_MS, HOUR_MS } from '../../core/text/duration.ts'
import { formatAmount, parseAmount } from '../../core/text/money.ts'
import { ChainWatch } from './chain-watch.ts'
import { Channels, holdsMoney, tryEach, type WalletOptions } from './channels.ts'
import { atRisk, claim, isClaimDue, lostMicro, type ClaimTrigger, refundIdle, unsettledMicro } from './claims.ts'
import { deposit, finishWithdrawal, withdraw } from './deposits.ts'
import { refused, WALLET_SETUP_COMMAND, WalletError } from './errors.ts'
import { readKey, readWalletFile, type SavedWallet, writeKey } from './files.ts'
import type { Claimed, Sent, WalletSend, WalletSetup, WalletView, Withdrawn } from './schema.ts'
import { parseExternalAddress, settingsOf } from './settings.ts'
import { isStoreUnconfirmed } from '../../core/state/recoveries.ts'

/** The owner is warned when the ETH balance covers the fees of no more than this many claims. */
const LOW_GAS_CLAIMS = 3n

/** Warning messages for the owner. */
export interface WalletWarnings {
  failing?: string | undefined
  claimDue?: string | undefined
  lowGas?: string | undefined
  noBids?: string | undefined
}

export class Account {
  readonly signer: VoucherSigner
  readonly channels: Channels
  readonly #info: WalletInfo
  /** Set only for a wallet that receives payments. */
  readonly #watch: ChainWatch | undefined
  readonly #openedAt: number
  /** When the daily maintenance last succeeded. */
  #lastDailyUpkeepAt = -Infinity
  #failure: string | undefined
  #isGasLow = false

  private constructor(options: WalletOptions, key: string, saved: SavedWallet, isChainChecked: boolean) {
    const { chain: name, rpc, payout } = saved.settings
    const chain = CHAINS[name]
    const address = addressOf(key)
    const payee = payout === undefined ? undefined : { receiver: payout.toLowerCase(), authorizer: address }
    this.#info = { chain: name, currency: chain.currency, address, ...omitUndefined({ payee }) }
    this.signer = voucherSigner(chain, key)
    const transactionFile = join(options.dataDir, 'wallet-transaction.json')
    this.channels = new Channels(options, new ChainClient({ chain, rpcUrl: rpc, key, transactionFile }), saved)
    this.#openedAt = options.now()
    if (payee === undefined) return
    this.#watch = new ChainWatch(
      async () => await this.channels.client.unsettledMicro(payee.receiver),
      () => options.report({ type: 'wallet', wallet: this.info }),
      isChainChecked
    )
  }

  get info(): WalletInfo {
    return this.#watch?.isReadable === false ? { ...this.#info, isChainUnreadable: true } : this.#info
  }

  close(): void {
    this.#watch?.close()
    this.channels.client.close()
  }

  /** @throws WalletError */
  static open(options: WalletOptions): Account {
    const key = readKey(options.dataDir)
    const saved = readWalletFile(options.dataDir)
    const unusable = (why: string): WalletError =>
      new WalletError('ERR_WALLET_DAMAGED', `wallet.json in ${options.dataDir} ${why}: run \`${WALLET_SETUP_COMMAND}\``)
    if (key === undefined || saved === undefined) throw unusable('is missing')
    try {
      settingsOf({}, saved.settings, addressOf(key))
    } catch (error) {
      throw unusable(`has a bad setting (${(error as Error).message})`)
    }
    return new Account(options, key, saved, false)
  }

  /**
   * Saves nothing unless the RPC endpoint serves the configured chain.
   * @throws WalletError, ChainError
   */
  static async setUp(options: WalletOptions, setup: WalletSetup, previous: Account | undefined): Promise<Account> {
    const oldKey = readKey(options.dataDir)
    const saved = previous?.channels.saved ?? readWalletFile(options.dataDir)
    const key = oldKey ?? newKey()
    previous?.checkKey()
    const settings = settingsOf(setup, saved?.settings, addressOf(key))
    const account = new Account(options, key, { channels: [], claims: [], ...saved, settings }, true)
    try {
      await account.channels.client.check()
      if (previous !== undefined && previous.info.chain !== settings.chain) await previous.#checkCanLeaveChain()
      if (oldKey === undefined) writeKey(options.dataDir, key)
      account.channels.save()
      return account
    } catch (error) {
      account.close()
      throw error
    }
  }

  /**
   * Checks that wallet.key has not changed, so that a user who restored an old key does not see results for the key
   * that is still loaded.
   * @throws WalletError
   */
  checkKey(): void {
    const key = readKey(this.channels.options.dataDir)
    if (key === undefined || addressOf(key) !== this.#info.address)
      throw refused('wallet.key has changed since this node started: put it back, or restart the node')
  }

  async #checkCanLeaveChain(): Promise<void> {
    const { channels, info } = this
    if (info.currency !== TEST_CURRENCY && (await this.#ownsMoney()))
      throw refused(`money is left on ${info.chain}: first run \`swarm wallet claim\`, \`withdraw\` and \`send\``)
    if ([...channels.list('provider'), ...channels.list('requester')].some(channels.options.isInUse))
      throw refused(`a job is being paid on ${info.chain}: repeat the command when it has ended`)
  }

  async #ownsMoney(): Promise<boolean> {
    const { balanceMicro, channels } = await this.view()
    return (
      balanceMicro > 0 ||
      channels.some((one) => (one.role === 'provider' ? one.unclaimedMicro : one.unusedMicro) > 0) ||
      (await unsettledMicro(this.channels)) > 0
    )
  }

  /** Funds or reads a channel. Resolves to whether the channel needs an immediate claim. */
  async run(effect: ChannelEffect): Promise<boolean> {
    const { channels } = this
    const { channel } = effect
    if (channels.roleIn(channel) === undefined)
      throw refused('this channel belongs to another wallet or chain: see `swarm wallet`')
    if (channels.known(channel) !== undefined) channels.touch(channel)
    try {
      await channels.client.resendOutflow(channel)
      await (effect.type === 'fundChannel' ? deposit(channels, channel, effect.balanceMicro) : channels.read(channel))
    } catch (error) {
      void this.#watch?.check()
      throw error
    }
    return isClaimDue(channels, channel, 'urgent')
  }

  /** Runs the maintenance that is due: resends, claims, withdrawals and refunds. The next call retries failures. */
  async upkeep(): Promise<void> {
    const { channels } = this
    const { now, dataDir, emit } = channels.options
    // The wall clock can be set back.
    const isDaily = Math.abs(now() - this.#lastDailyUpkeepAt) >= DAY_MS
    await this.#watch?.check()
    const failures = await tryEach([channels.client], async (client) => await client.resend())
    failures.push(...(await claim(channels, isDaily ? 'daily' : 'urgent')).failures)
    if (isDaily && failures.length === 0) this.#lastDailyUpkeepAt = now()
    const deposits = channels.list('requester').filter((channel) => {
      const view = channels.view(channel)
      return view.withdrawableAt !== undefined || (isDaily && view.unusedMicro > 0)
    })
    failures.push(...(await tryEach(deposits, async (channel) => await finishWithdrawal(channels, channel))))
    // After startup, requesters get time to deliver their last vouchers.
    if (now() - this.#openedAt >= HOUR_MS && !isStoreUnconfirmed(dataDir))
      failures.push(...(await refundIdle(channels)))
    await this.#balances().catch((error: Error) => failures.push(error.message))
    const [reason] = failures
    if (reason !== undefined && reason !== this.#failure) emit({ event: 'wallet:failed', reason })
    this.#failure = reason
    if (atRisk(channels) !== undefined) channels.trySave()
  }

  async #balances(): Promise<{ tokenMicro: number; gasWei: bigint }> {
    const { client } = this.channels
    const [balances, feeWei] = await Promise.all([client.balances(), client.claimFeeWei()])
    const isUsed = this.info.payee !== undefined || balances.tokenMicro > 0
    this.#isGasLow = isUsed && balances.gasWei <= LOW_GAS_CLAIMS * feeWei
    return balances
  }

  /** A message that says how much can be lost without a claim, and when. */
  get risk(): string | undefined {
    const risk = atRisk(this.channels)
    if (risk === undefined) return undefined
    const time = new Date(risk.byAt).toISOString().slice(0, 16).replace('T', ' ')
    return `${formatAmount(risk.micro, this.info.currency)} is not claimed yet, and can be lost after ${time} UTC`
  }

  get warnings(): WalletWarnings {
    const { address, chain } = this.info
    const failure = this.#failure
    const leftMs = (atRisk(this.channels)?.byAt ?? Infinity) - this.channels.options.now()
    const isUrgent =
      leftMs < 5 * DAY_MS || this.channels.list('provider').some((one) => isClaimDue(this.channels, one, 'urgent'))
    const unreadable = this.#watch?.failure
    return {
      noBids:
        unreadable && `jobs that pay through a channel are refused until this node can read ${chain}: ${unreadable}`,
      failing: failure && `wallet error: ${failure}`,
      claimDue: failure !== undefined && isUrgent ? this.risk : undefined,
      lowGas: this.#isGasLow
        ? `the wallet needs ETH for fees: send some to ${checksummed(address)} on ${chain}`
        : undefined
    }
  }

  async view(): Promise<WalletView> {
    const { channels } = this
    const { chain, rpc, payout } = channels.saved.settings
    // Check this before the balances, so that a transaction appears in at least one of the two.
    const isPending = await channels.client.isPending()
    const { tokenMicro, gasWei } = await this.#balances()
    const listedChannels = [
      ...channels.list('requester'),
      ...channels.list('provider').filter((one) => holdsMoney(channels.view(one)))
    ]
    for (const channel of listedChannels) await channels.read(channel)
    if (this.#watch?.isReadable === false) await this.#watch.check()
    const warnings = Object.values(this.warnings).filter((text) => typeof text === 'string')
    if (isPending) warnings.push('a transaction is unconfirmed, so these amounts may still change')
    const lost = lostMicro(channels)
    if (lost > 0)
      warnings.push(`${formatAmount(lost, channels.currency)} of earnings was withdrawn before this node claimed it`)
    const unsettled = await unsettledMicro(channels)
    if (unsettled > 0)
      warnings.push(
        `${formatAmount(unsettled, channels.currency)} is claimed but not paid out yet: run \`swarm wallet claim\``
      )
    return {
      chain,
      currency: channels.currency,
      rpcHost: new URL(rpc).host,
      ...omitUndefined({ payout }),
      address: checksummed(this.info.address),
      token: checksummed(CHAINS[chain].token.address),
      balanceMicro: tokenMicro,
      gasWei: String(gasWei),
      channels: listedChannels.map((channel) => channels.view(channel)).filter(holdsMoney),
      warnings
    }
  }

  async claim(trigger: ClaimTrigger): Promise<Claimed> {
    const claimed = await claim(this.channels, trigger)
    this.#failure = claimed.failures[0]
    return claimed
  }

  async withdraw(): Promise<Withdrawn> {
    return await withdraw(this.channels)
  }

  async send({ to, amount }: WalletSend): Promise<Sent> {
    const { client, currency } = this.channels
    const address = parseExternalAddress(to, this.info.address)
    if (amount === 'eth' && (await this.#ownsMoney()))
      throw refused('the wallet needs its ETH to move the money that is left: see `swarm wallet`')
    const sent = await (amount === 'eth'
      ? client.sendEther(address)
      : client.sendTokens(address, tokensOf(amount, currency)))
    if (sent === undefined) throw refused('there is nothing to send: see `swarm wallet`')
    const result = { currency, to, sentMicro: sent.micro, transaction: sent.hash }
    this.channels.options.emit({ event: 'wallet:sent', ...result })
    return result
  }
}

function tokensOf(text: string, currency: string): number | 'all' {
  if (text === 'all') return text
  const amount = parseAmount(text)
  if (amount?.currency === currency && amount.micro > 0) return amount.micro
  throw refused(`name an amount like 5${currency}, or all, or eth for the ETH that is left`)
}
