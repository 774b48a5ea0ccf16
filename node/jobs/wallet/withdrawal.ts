/** `swarm wallet withdraw`: finds all deposits, asks their providers for refunds, and withdraws what is left. */
import type { Channel } from '../../../protocol/payment/channel.ts'
import { isAnonymous } from '../../core/chain/index.ts'
import { pause } from '../../core/waiting.ts'
import type { Account } from './account.ts'
import { type Channels, tryEach } from './channels.ts'
import { identifyProviders, searchChannels } from './recovery.ts'
import type { Providers, RefundStatus } from './refund-request.ts'
import type { Refund, Withdrawn } from './schema.ts'

/** Long enough for a lease's last receipt, two transactions, and a lagging RPC endpoint. */
const REFUND_TIMEOUT_MS = 45_000
const POLL_INTERVAL_MS = 1_000

const REASONS: Record<RefundStatus | 'unknown', string> = {
  offline: 'the provider is offline, or does not answer',
  refused: 'the provider refused',
  capped: 'the provider has reached its daily cap for refund fees',
  failed: 'the provider could not send the transaction',
  inUse: 'the provider still has an open lease',
  working: `the provider did not finish within ${REFUND_TIMEOUT_MS / 1000} s`,
  done: 'the provider reported one, but the chain does not show it',
  unknown: "the deposit was found on the chain, and its provider's peer ID is unknown"
}

export async function withdrawAll(account: Account, providers: Providers, signal: AbortSignal): Promise<Withdrawn> {
  const { channels } = account
  const { client, currency } = channels
  const emptyResult = { currency, returnedMicro: 0, pending: [], refunds: [] }
  const search = await searchChannels(channels).catch((error: Error) => error)
  if (search instanceof Error) return { ...emptyResult, failures: [search.message] }
  const { problem, leftBlocks } = search
  const searchFailures = problem === undefined ? [] : [problem]
  // The search needs more time, so the caller repeats the request. A failed search, in contrast, does not block the
  // withdrawal of known deposits.
  if (leftBlocks !== undefined) return { ...emptyResult, failures: searchFailures, leftBlocks }
  // Resend any unconfirmed transaction, since it may be a deposit.
  const resendFailures = await tryEach([client], async () => await client.resend())
  identifyProviders(channels, providers.peers())
  const refundable: Channel[] = []
  // Ignore failures here: the withdrawal below retries and reports them.
  await tryEach(channels.list('requester'), async (channel) => {
    await channels.read(channel)
    const { unusedMicro, withdrawableAt } = channels.view(channel)
    if (unusedMicro === 0 || channels.options.isInUse(channel)) return
    if (withdrawableAt === undefined || withdrawableAt > (await client.nowMs())) refundable.push(channel)
  })
  const refunds = await Promise.all(
    refundable.map(async (channel) => await getRefund(channels, channel, providers, signal))
  )
  const withdrawn = await account.withdraw()
  // The withdrawal may have replaced the unconfirmed transaction.
  const isStillPending = resendFailures.length > 0 && (await client.isPending().catch(() => true))
  return {
    ...withdrawn,
    returnedMicro: refunds.reduce((sum, { micro }) => sum + micro, withdrawn.returnedMicro),
    refunds,
    failures: [...new Set([...(isStillPending ? resendFailures : []), ...withdrawn.failures, ...searchFailures])]
  }
}

/**
 * Requests a refund and waits for it. The amount and the outcome are read from the chain; the provider's response only
 * decides whether to keep waiting.
 */
async function getRefund(
  channels: Channels,
  channel: Channel,
  providers: Providers,
  signal: AbortSignal
): Promise<Refund> {
  const { currency, options } = channels
  const { peer } = channels.view(channel)
  if (isAnonymous(channel)) return { peer, micro: 0, reason: REASONS.unknown }
  const balance = (): number => channels.known(channel)?.balanceMicro ?? 0
  const isEmpty = (): boolean => channels.view(channel).unusedMicro === 0
  const beforeMicro = balance()
  const deadline = performance.now() + REFUND_TIMEOUT_MS
  let status: RefundStatus = 'working'
  while (performance.now() < deadline && !options.isInUse(channel)) {
    if (status !== 'done') status = await providers.askRefund(channel, signal)
    if (status !== 'inUse') await channels.read(channel).catch(() => undefined)
    if (isEmpty() || !['working', 'inUse', 'done'].includes(status)) break
    await pause(POLL_INTERVAL_MS, signal)
  }
  const micro = Math.max(0, beforeMicro - balance())
  if (micro > 0) options.emit({ event: 'wallet:withdrawn', peer, micro, currency })
  return isEmpty() ? { peer, micro } : { peer, micro, reason: REASONS[status] }
}
