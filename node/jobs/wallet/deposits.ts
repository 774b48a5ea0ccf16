/** The requester's side of payment channels: deposits and withdrawals. */
import type { Channel, ChannelFunds } from '../../../protocol/payment/channel.ts'
import { ChainErrorCode } from '../../core/chain/errors.ts'
import { type Channels, providerOf, recordOf, tryEach } from './channels.ts'
import { refused } from './errors.ts'
import type { Withdrawn } from './schema.ts'

/**
 * Raises a channel's balance to `balanceMicro`. If the wallet has too little, deposits all of it and then rejects,
 * since the job may need no more.
 */
export async function deposit(channels: Channels, channel: Channel, balanceMicro: number): Promise<void> {
  const { client, currency, options } = channels
  const raiseTo = async (target: (funds: ChannelFunds) => Promise<number> | number): Promise<void> =>
    await channels.change(channel, async () => {
      const funds = await client.read(channel)
      if (funds.withdrawableAt !== undefined || funds.balanceMicro >= balanceMicro) return
      // Save the channel before funding it: a deposit in a forgotten channel cannot be withdrawn.
      channels.touch(channel)
      channels.save()
      const transaction = await client.fund(channel, Math.min(balanceMicro, await target(funds)))
      if (transaction !== undefined)
        options.emit({ event: 'wallet:deposited', peer: channel.provider, micro: transaction.micro, currency })
    })
  await raiseTo(() => balanceMicro).catch(async (error: Error & { code?: string }) => {
    if (error.code === ChainErrorCode.noTokens)
      await raiseTo(async (funds) => funds.balanceMicro + (await client.balances()).tokenMicro)
    throw error
  })
  if (channels.known(channel)?.withdrawableAt !== undefined)
    throw refused('your deposit with this provider is being withdrawn: `swarm wallet` shows until when')
}

/**
 * Completes the withdrawals that are due, and starts one for every other unused deposit. Providers' earnings stay in
 * their channels.
 */
export async function withdraw(channels: Channels): Promise<Withdrawn> {
  const { client, currency, options } = channels
  const requesterChannels = channels.list('requester')
  let returnedMicro = 0
  const failures = await tryEach(requesterChannels, async (channel) => {
    returnedMicro += await finishWithdrawal(channels, channel)
    const { unusedMicro, withdrawableAt } = channels.view(channel)
    if (unusedMicro === 0 || withdrawableAt !== undefined) return
    await channels.change(channel, async () => {
      if (options.isInUse(channel))
        throw refused(`a job uses the deposit with ${channel.provider}: repeat the command when it has ended`)
      await client.startWithdrawal(channel, recordOf(options.outgoing(), channel)?.owedMicro ?? 0)
    })
  })
  const pending = requesterChannels.flatMap((channel) => {
    const view = channels.view(channel)
    if (view.withdrawableAt === undefined) return []
    // A withdrawal that began before a restore from backup may cover less: it excludes what was owed at the time.
    return { ...view, unusedMicro: Math.min(view.unusedMicro, channels.known(channel)?.withdrawalMicro ?? Infinity) }
  })
  return { currency, returnedMicro, pending, failures }
}

/** Reads a channel, and completes its withdrawal if one is due. Returns the amount withdrawn. */
export async function finishWithdrawal(channels: Channels, channel: Channel): Promise<number> {
  const { client, currency, options } = channels
  await channels.read(channel)
  if (channels.known(channel)?.withdrawableAt === undefined) return 0
  const transaction = await channels.change(channel, async () => await client.finishWithdrawal(channel))
  if (transaction !== undefined)
    options.emit({ event: 'wallet:withdrawn', peer: providerOf(channel), micro: transaction.micro, currency })
  return transaction?.micro ?? 0
}
