/**
 * Tracks a wallet's payment channels, using data from the chain and from the state machines. A channel's `payer` is the
 * requester's wallet address, and its `authorizer` is the provider's.
 */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Currency } from '../../../protocol/messages/payment.ts'
import {
  type Channel,
  type ChannelFunds,
  channelKey,
  type IncomingChannel,
  type OutgoingChannel
} from '../../../protocol/payment/channel.ts'
import { monthOf } from '../../../protocol/payment/money.ts'
import { CHAINS } from '../../core/chain/chains.ts'
import { ChainErrorCode } from '../../core/chain/errors.ts'
import { type ChainClient, checksummed, isAnonymous, isSameChannel, type SearchCursor } from '../../core/chain/index.ts'
import { omitUndefined } from '../../core/given.ts'
import { KeyedQueue } from '../../core/queues.ts'
import type { EmitTo, ReportTo } from '../../network/interpreter/world.ts'
import { type KnownChannel, type SavedWallet, writeWalletFile } from './files.ts'
import type { WalletChannel } from './schema.ts'

export interface WalletOptions {
  dataDir: string
  self: PeerId
  /** Whether the data directory is lost when the node ends, as in CI. */
  isEphemeral: boolean
  now: () => number
  /** The channels through which this node is paid. */
  incoming: () => IncomingChannel[]
  /** The channels through which this node pays. */
  outgoing: () => OutgoingChannel[]
  isInUse: (channel: Channel) => boolean
  report: ReportTo
  emit: EmitTo
}

/** The outcome of a scan of the chain for this wallet's channels. */
export interface Search {
  /** Whether the wallet has sent transactions that this node has no record of. */
  wasNeeded: boolean
  /** Set if the search is incomplete: a message with the next step. */
  problem?: string
  /** The number of blocks left to scan. Set if the search merely ran out of time. */
  leftBlocks?: number
}

export class Channels {
  readonly options: WalletOptions
  readonly client: ChainClient
  readonly saved: SavedWallet
  readonly currency: Currency
  /** How the last search for channels ended. */
  lastSearch: Search | undefined
  readonly #queues = new KeyedQueue()

  constructor(options: WalletOptions, client: ChainClient, saved: SavedWallet) {
    this.options = options
    this.client = client
    this.saved = saved
    this.currency = CHAINS[saved.settings.chain].currency
    // A channel is saved before its deposit, so this node's own transactions need no scan of the chain. Advance the
    // scan's cursor past them.
    client.observe({
      sending: (hash) => {
        saved.lastTransaction = hash
        this.trySave()
      },
      mined: ({ hash, nonce, block }) => {
        const isNext = hash === saved.lastTransaction && nonce === (this.cursor?.nonce ?? 0)
        if (isNext) this.advance({ block: block - 1, nonce: nonce + 1 })
      }
    })
  }

  get #cursorKey(): string {
    return `${this.saved.settings.chain}/${this.client.address}`
  }

  /** The block and nonce up to which the list of channels is known to be complete. */
  get cursor(): SearchCursor | undefined {
    return this.saved.searched?.[this.#cursorKey]
  }

  advance({ block, nonce }: SearchCursor): void {
    const previous = this.cursor
    const cursor = { block: Math.max(block, previous?.block ?? 0), nonce: Math.max(nonce, previous?.nonce ?? 0) }
    if (cursor.block === previous?.block && cursor.nonce === previous.nonce) return
    this.saved.searched = { ...this.saved.searched, [this.#cursorKey]: cursor }
    this.trySave()
  }

  /**
   * This node's role in a channel, or undefined for a channel of another chain or key. Peer IDs are ignored, since
   * `swarm key new` changes this node's.
   */
  roleIn({ chain, payer, authorizer }: Channel): WalletChannel['role'] | undefined {
    if (chain !== this.saved.settings.chain) return undefined
    // A provider can name any authorizer, and a requester any payer, but only this node deposits as this payer.
    if (payer === this.client.address) return 'requester'
    return authorizer === this.client.address ? 'provider' : undefined
  }

  list(role: WalletChannel['role']): Channel[] {
    const records = [...this.saved.channels, ...this.options.incoming(), ...this.options.outgoing()]
    const unique = new Map(records.map(({ channel }) => [channelKey(channel), channel]))
    const all = [...unique.values()].filter((channel) => this.roleIn(channel) === role)
    // Drop a channel that was found on the chain without peer IDs if a job has since identified the same channel.
    return all.filter((one) => !isAnonymous(one) || !all.some((other) => other !== one && isSameChannel(one, other)))
  }

  /** The channel's saved record, if any. */
  known(channel: Channel): KnownChannel | undefined {
    return recordOf(this.saved.channels, channel)
  }

  view(channel: Channel): WalletChannel {
    const isPayer = this.roleIn(channel) === 'requester'
    const dueMicro =
      (isPayer
        ? recordOf(this.options.outgoing(), channel)?.owedMicro
        : recordOf(this.options.incoming(), channel)?.earnedMicro) ?? 0
    const { balanceMicro = dueMicro, claimedMicro = 0, withdrawableAt } = this.known(channel) ?? {}
    const unclaimedMicro = Math.max(0, Math.min(dueMicro, balanceMicro) - claimedMicro)
    return {
      ...(isPayer ? { role: 'requester', peer: providerOf(channel) } : { role: 'provider', peer: channel.requester }),
      claimedMicro,
      unclaimedMicro,
      unusedMicro: Math.max(0, balanceMicro - claimedMicro - unclaimedMicro),
      ...omitUndefined({ withdrawableAt })
    }
  }

  async read(channel: Channel): Promise<void> {
    await this.#queues.run(channelKey(channel), async () => this.#recordFunds(channel, await this.client.read(channel)))
  }

  /**
   * Runs `work`, which changes a channel's balance. Reads wait for it, so that no lease starts on a deposit that is
   * about to be withdrawn.
   */
  async change<T>(channel: Channel, work: () => Promise<T>): Promise<T> {
    return await this.#queues.run(channelKey(channel), async () => {
      const result = await work()
      this.#recordFunds(channel, await this.client.read(channel))
      return result
    })
  }

  /** Records a channel if it is new, and marks it as used now. */
  touch(channel: Channel): KnownChannel {
    const now = this.options.now()
    const record = this.known(channel) ?? {
      channel,
      balanceMicro: 0,
      claimedMicro: 0,
      countedMicro: 0,
      readAt: now,
      usedAt: now
    }
    if (!this.saved.channels.includes(record)) this.saved.channels.push(record)
    record.usedAt = now
    return record
  }

  save(): void {
    writeWalletFile(this.options.dataDir, this.saved)
  }

  /**
   * Saves without throwing, since a full disk must not prevent a claim. Unsaved data is read from the chain again after
   * a restart.
   */
  trySave(): void {
    try {
      this.save()
    } catch (error) {
      const reason = `wallet.json cannot be written: ${(error as Error).message}`
      this.options.emit({ event: 'disk:unwritten', reason })
    }
  }

  #recordFunds(channel: Channel, funds: ChannelFunds): void {
    // Anyone can refer to an empty channel at no cost, so record only funded ones.
    const record = this.known(channel) ?? (funds.balanceMicro > 0 ? this.touch(channel) : undefined)
    if (record !== undefined) this.#update(record, funds)
    this.options.report({ type: 'channelRead', channel, funds })
  }

  /** Claims are counted from the chain's total, so that a crash neither loses nor repeats one. */
  #update(record: KnownChannel, { balanceMicro, claimedMicro, withdrawableAt, withdrawalMicro }: ChannelFunds): void {
    const now = this.options.now()
    const isUnchanged =
      claimedMicro === record.claimedMicro &&
      balanceMicro === record.balanceMicro &&
      withdrawableAt === record.withdrawableAt
    Object.assign(record, { balanceMicro, claimedMicro, withdrawableAt, withdrawalMicro, readAt: now })
    if (isUnchanged) return
    record.usedAt = now
    // A lagging RPC endpoint, or a chain reorganization, can report a lower total than before.
    if (claimedMicro > record.countedMicro && this.roleIn(record.channel) === 'provider') {
      const { claims } = this.saved
      const { currency } = this
      const month = monthOf(now)
      const row = claims.find((one) => one.month === month && one.currency === currency)
      if (row === undefined) claims.push({ month, currency, claimedMicro: claimedMicro - record.countedMicro })
      else row.claimedMicro += claimedMicro - record.countedMicro
      record.countedMicro = claimedMicro
    }
    this.trySave()
  }
}

export function recordOf<T extends { channel: Channel }>(records: readonly T[], channel: Channel): T | undefined {
  const key = channelKey(channel)
  return records.find((one) => one.channel.requester === channel.requester && channelKey(one.channel) === key)
}

/** The provider's peer ID, or its wallet address if the peer ID is unknown. */
export function providerOf(channel: Channel): string {
  return isAnonymous(channel) ? checksummed(channel.authorizer) : channel.provider
}

/** A payer's pending withdrawal counts even if claims have emptied the channel, since it still blocks the channel. */
export function holdsMoney({ role, unclaimedMicro, unusedMicro, withdrawableAt }: WalletChannel): boolean {
  return unclaimedMicro + unusedMicro > 0 || (role === 'requester' && withdrawableAt !== undefined)
}

/** Runs `work` on each item, and returns the distinct error messages. One bad channel does not block the others. */
export async function tryEach<T>(items: Iterable<T>, work: (item: T) => Promise<unknown>): Promise<string[]> {
  const failures = new Set<string>()
  let stalledCount = 0
  for (const item of items) {
    await work(item).catch((error: Error & { code?: string }) => {
      failures.add(error.message)
      if (error.code === ChainErrorCode.unreachable || error.code === ChainErrorCode.pending) stalledCount += 1
    })
    // The endpoint is failing or a transaction is stuck, so the remaining items would wait for their timeouts too.
    if (stalledCount === 3) break
  }
  return [...failures]
}
