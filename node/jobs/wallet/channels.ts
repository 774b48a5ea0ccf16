/** What a wallet knows about its channels, from the chain and from the state machines. */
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
import { given } from '../../core/given.ts'
import { KeyedQueue } from '../../core/queues.ts'
import type { EmitTo, ReportTo } from '../../network/interpreter/world.ts'
import { type KnownChannel, type Saved, writeSaved } from './files.ts'
import type { WalletChannel } from './schema.ts'

export interface WalletOptions {
  dataDir: string
  self: PeerId
  /** Whether the data directory is lost when the node ends, as in CI. */
  isEphemeral: boolean
  now: () => number
  incoming: () => IncomingChannel[]
  outgoing: () => OutgoingChannel[]
  isInUse: (channel: Channel) => boolean
  report: ReportTo
  emit: EmitTo
}

export interface Search {
  /** Whether the wallet has sent transactions that this node has no record of. */
  wasNeeded: boolean
  /** Set if it is incomplete: a sentence with the next step. */
  problem?: string
  /** Set if it only ran out of time. */
  leftBlocks?: number
}

export class Channels {
  readonly options: WalletOptions
  readonly client: ChainClient
  readonly saved: Saved
  readonly currency: Currency
  /** How the last search for channels ended. */
  lastSearch: Search | undefined
  readonly #queues = new KeyedQueue()

  constructor(options: WalletOptions, client: ChainClient, saved: Saved) {
    this.options = options
    this.client = client
    this.saved = saved
    this.currency = CHAINS[saved.settings.chain].currency
    // A channel is saved before its deposit, so this node's own transactions need no search.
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

  /** How far the list of channels is known to be complete. */
  get cursor(): SearchCursor | undefined {
    return this.saved.searched?.[this.#cursorKey]
  }

  advance({ block, nonce }: SearchCursor): void {
    const before = this.cursor
    const cursor = { block: Math.max(block, before?.block ?? 0), nonce: Math.max(nonce, before?.nonce ?? 0) }
    if (cursor.block === before?.block && cursor.nonce === before.nonce) return
    this.saved.searched = { ...this.saved.searched, [this.#cursorKey]: cursor }
    this.trySave()
  }

  /** Undefined for a channel of another chain or key. Peer ids do not count, since `swarm key new` changes this node's. */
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
    // A job can name a channel that was found on the chain before.
    return all.filter((one) => !isAnonymous(one) || !all.some((other) => other !== one && isSameChannel(one, other)))
  }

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
      ...given({ withdrawableAt })
    }
  }

  async read(channel: Channel): Promise<void> {
    await this.#queues.run(channelKey(channel), async () => this.#note(channel, await this.client.read(channel)))
  }

  /** Reads wait for a change of the balance, so that no lease starts on a deposit that is about to leave. */
  async change<T>(channel: Channel, work: () => Promise<T>): Promise<T> {
    return await this.#queues.run(channelKey(channel), async () => {
      const result = await work()
      this.#note(channel, await this.client.read(channel))
      return result
    })
  }

  /** Remembers a channel, and that it is not idle. */
  touch(channel: Channel): KnownChannel {
    const now = this.options.now()
    const known = this.known(channel) ?? {
      channel,
      balanceMicro: 0,
      claimedMicro: 0,
      countedMicro: 0,
      readAt: now,
      usedAt: now
    }
    if (!this.saved.channels.includes(known)) this.saved.channels.push(known)
    known.usedAt = now
    return known
  }

  save(): void {
    writeSaved(this.options.dataDir, this.saved)
  }

  /** A full disk must not prevent a claim. What is not saved is read from the chain again after a restart. */
  trySave(): void {
    try {
      this.save()
    } catch (error) {
      const reason = `wallet.json cannot be written: ${(error as Error).message}`
      this.options.emit({ event: 'disk:unwritten', reason })
    }
  }

  #note(channel: Channel, funds: ChannelFunds): void {
    // Strangers can name empty channels for free.
    const known = this.known(channel) ?? (funds.balanceMicro > 0 ? this.touch(channel) : undefined)
    if (known !== undefined) this.#update(known, funds)
    this.options.report({ type: 'channelRead', channel, funds })
  }

  /** Claims are counted from the chain's total, so that a crash neither loses nor repeats one. */
  #update(known: KnownChannel, { balanceMicro, claimedMicro, withdrawableAt, withdrawalMicro }: ChannelFunds): void {
    const now = this.options.now()
    const isSame =
      claimedMicro === known.claimedMicro &&
      balanceMicro === known.balanceMicro &&
      withdrawableAt === known.withdrawableAt
    Object.assign(known, { balanceMicro, claimedMicro, withdrawableAt, withdrawalMicro, readAt: now })
    if (isSame) return
    known.usedAt = now
    // An endpoint that lags, or a reorganization, can report less than before.
    if (claimedMicro > known.countedMicro && this.roleIn(known.channel) === 'provider') {
      const { claims } = this.saved
      const { currency } = this
      const month = monthOf(now)
      const row = claims.find((one) => one.month === month && one.currency === currency)
      if (row === undefined) claims.push({ month, currency, claimedMicro: claimedMicro - known.countedMicro })
      else row.claimedMicro += claimedMicro - known.countedMicro
      known.countedMicro = claimedMicro
    }
    this.trySave()
  }
}

export function recordOf<T extends { channel: Channel }>(records: readonly T[], channel: Channel): T | undefined {
  const key = channelKey(channel)
  return records.find((one) => one.channel.requester === channel.requester && channelKey(one.channel) === key)
}

/** Its peer id, or else the address of its wallet. */
export function providerOf(channel: Channel): string {
  return isAnonymous(channel) ? checksummed(channel.authorizer) : channel.provider
}

/** A payer's withdrawal counts even if claims have emptied it, since it still blocks the channel. */
export function holdsMoney({ role, unclaimedMicro, unusedMicro, withdrawableAt }: WalletChannel): boolean {
  return unclaimedMicro + unusedMicro > 0 || (role === 'requester' && withdrawableAt !== undefined)
}

/** Returns the reasons of those that failed. One bad channel does not hold up the others. */
export async function tryEach<T>(items: Iterable<T>, work: (item: T) => Promise<unknown>): Promise<string[]> {
  const failures = new Set<string>()
  let unanswered = 0
  for (const item of items) {
    await work(item).catch((error: Error & { code?: string }) => {
      failures.add(error.message)
      if (error.code === ChainErrorCode.unreachable || error.code === ChainErrorCode.pending) unanswered += 1
    })
    // All others would wait for their deadlines too.
    if (unanswered === 3) break
  }
  return [...failures]
}
