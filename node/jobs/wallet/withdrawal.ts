/** `swarm wallet withdraw`: finds all deposits, asks their providers for refunds, and withdraws what is left. */
import type { Channel } from '../../../protocol/payment/channel.ts'
import { isAnonymous } from '../../core/chain/index.ts'
import { pause } from '../../core/waiting.ts'
import type { Account } from './account.ts'
import { type Channels, tryEach } from './channels.ts'
import { identifyProviders, searchChannels } from './recovery.ts'
import type { Providers, RefundStatus } from './refund-request.ts'
import type { Refund, Withdrawn } from './schema.ts'

/** Time for a lease's last receipt, two transactions, and an endpoint that lags. */
const REFUND_MS = 45_000
const ASK_EVERY_MS = 1_000

const REASONS: Record<RefundStatus | 'unknown', string> = {
  offline: 'the provider is offline, or does not answer',
  unsupported: "the provider's version of Swarm has no immediate refunds",
  refused: 'the provider refused',
  capped: 'the provider has reached its daily cap for refund fees',
  failed: 'the provider could not send the transaction',
  inUse: 'the provider still has an open lease',
  working: `the provider did not finish within ${REFUND_MS / 1000} s`,
  done: 'the provider reported one, but the chain does not show it',
  unknown: "the deposit was found on the chain, and its provider's peer ID is unknown"
}

export async function withdrawAll(account: Account, providers: Providers, closed: AbortSignal): Promise<Withdrawn> {
  const { channels } = account
  const { client, currency } = channels
  const nothing = { currency, returnedMicro: 0, pending: [], refunds: [] }
  const search = await searchChannels(channels).catch((error: Error) => error)
  if (search instanceof Error) return { ...nothing, failures: [search.message] }
  const { problem, leftBlocks } = search
  const searchFailures = problem === undefined ? [] : [problem]
  // The caller repeats the request. A search that has failed does not hold up the known deposits.
  if (leftBlocks !== undefined) return { ...nothing, failures: searchFailures, leftBlocks }
  // An open transaction may be a deposit.
  const unconfirmed = await tryEach([client], async () => await client.resend())
  identifyProviders(channels, providers.peers())
  const open: Channel[] = []
  // What fails here is tried again, and reported, by the withdrawal.
  await tryEach(channels.list('requester'), async (channel) => {
    await channels.read(channel)
    const { unusedMicro, withdrawableAt } = channels.view(channel)
    if (unusedMicro === 0 || channels.options.isInUse(channel)) return
    if (withdrawableAt === undefined || withdrawableAt > (await client.nowMs())) open.push(channel)
  })
  const refunds = await Promise.all(open.map(async (channel) => await getRefund(channels, channel, providers, closed)))
  const withdrawn = await account.withdraw()
  // The withdrawal may have replaced that transaction.
  const isStillOpen = unconfirmed.length > 0 && (await client.isPending().catch(() => true))
  return {
    ...withdrawn,
    returnedMicro: refunds.reduce((sum, { micro }) => sum + micro, withdrawn.returnedMicro),
    refunds,
    failures: [...new Set([...(isStillOpen ? unconfirmed : []), ...withdrawn.failures, ...searchFailures])]
  }
}

/** The amount and the success are read from the chain. The provider's answer only says whether to wait. */
async function getRefund(
  channels: Channels,
  channel: Channel,
  providers: Providers,
  closed: AbortSignal
): Promise<Refund> {
  const { currency, options } = channels
  const { peer } = channels.view(channel)
  if (isAnonymous(channel)) return { peer, micro: 0, reason: REASONS.unknown }
  const balance = (): number => channels.known(channel)?.balanceMicro ?? 0
  const isEmpty = (): boolean => channels.view(channel).unusedMicro === 0
  const beforeMicro = balance()
  const deadline = performance.now() + REFUND_MS
  let status: RefundStatus = 'working'
  while (performance.now() < deadline && !options.isInUse(channel)) {
    if (status !== 'done') status = await providers.askRefund(channel, closed)
    if (status !== 'inUse') await channels.read(channel).catch(() => undefined)
    if (isEmpty() || !['working', 'inUse', 'done'].includes(status)) break
    await pause(ASK_EVERY_MS, closed)
  }
  const micro = Math.max(0, beforeMicro - balance())
  if (micro > 0) options.emit({ event: 'wallet:withdrawn', peer, micro, currency })
  return isEmpty() ? { peer, micro } : { peer, micro, reason: REASONS[status] }
}
