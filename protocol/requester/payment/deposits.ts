/** Opens the channels of a gang, and keeps enough money in them. */
import type { ReceivedBid } from '../../market/bid.ts'
import type { LeaseGrant, Member, Signed } from '../../messages/messages.ts'
import { type Channel, channelKey, type ChannelReport, MAX_UNPAID_MS } from '../../payment/channel.ts'
import type { GangMember, Job, PlanRow } from '../job.ts'
import type { ChannelAccount, RequesterState } from '../state.ts'
import type { Transition } from '../transition.ts'
import {
  accountOf,
  costOfMs,
  isActive,
  leasesOn,
  outgoingChannels,
  type PaidMember,
  type Rates,
  reserveMicro
} from './accounts.ts'
import { allowanceAt, idleDeposits, idleMicro, limitRoom, trustRoom } from './allowance.ts'
import { costRoom } from './max-cost.ts'
import { saveAccount } from './vouchers.ts'
import { billedGraceMs, sellsGrace } from '../../fit/paid-grace.ts'

/** A channel is topped up when it pays for less than this, which leaves time for a slow or failed transaction. */
const LOW_MS = 300_000
/** What a deposit pays for, unless the job declares its time. The rest can take a week to withdraw. */
const DEPOSIT_MS = 3_600_000
const MAX_DEPOSIT_MS = 86_400_000
/** Added to a declared time, so that a job that keeps to it needs no top-up. */
const MARGIN_MS = 2 * LOW_MS
/** When the wallet is asked again for a deposit that has not arrived. */
const FUND_AGAIN_MS = 60_000

/** How an accepted grant is paid. */
export function paymentOf(
  { state: { wallet }, context }: Transition,
  { from, body: { payment, payee } }: Signed<LeaseGrant>
): Pick<GangMember, 'payment' | 'channel'> {
  if (payment === undefined) return {}
  const { chain } = payment
  if (chain === undefined || payee === undefined || wallet === undefined) return { payment }
  const { receiver, authorizer } = payee
  return {
    payment,
    channel: { chain, payer: wallet.address, requester: context.self, provider: from, receiver, authorizer }
  }
}

/** After a Commit. Each channel is read before any deposit, since its provider may have refunded the last one. */
export function openChannels(transition: Transition, members: readonly Member[]): void {
  for (const { grant } of members) {
    const { payment, channel } = paymentOf(transition, grant)
    if (payment === undefined || channel === undefined) continue
    const empty = {
      channel,
      currency: payment.currency,
      signedMicro: 0,
      owedMicro: 0,
      balanceMicro: 0,
      isWithdrawing: false
    }
    const account = accountOf(transition.state, channel) ?? empty
    const { voucher } = grant.body
    // This node was restored from a backup if it has signed more than it remembers.
    const isForgotten =
      voucher && voucher.totalMicro > account.signedMicro && transition.context.vouchers?.verify(channel, voucher)
    saveAccount(transition, isForgotten ? { ...account, owedMicro: voucher.totalMicro } : account)
    if (!isFunding(transition, channel)) setFunding(transition, channel, undefined)
    transition.effects.push({ type: 'readChannel', channel })
  }
}

export function noteChannel(transition: Transition, account: ChannelAccount, report: ChannelReport): void {
  const { channel } = account
  if (report.type === 'channelFailed')
    return setFunding(transition, channel, { balanceMicro: 0, monoMs: transition.at.monoMs, failure: report.reason })
  const { balanceMicro, claimedMicro, withdrawableAt } = report.funds
  const isWithdrawing = withdrawableAt !== undefined
  const funding = fundingOf(transition, channel)
  if (funding !== undefined && funding.failure === undefined && balanceMicro >= funding.balanceMicro)
    setFunding(transition, channel, undefined)
  // Only a claim beyond all vouchers means a restore. A smaller one may be for a lease that was not billed in the end.
  const owedMicro = claimedMicro > account.signedMicro ? claimedMicro : account.owedMicro
  if (balanceMicro !== account.balanceMicro || isWithdrawing !== account.isWithdrawing || owedMicro > account.owedMicro)
    saveAccount(transition, { ...account, balanceMicro, isWithdrawing, owedMicro })
}

/** What a channel holds beyond its debts and reserves. */
export function channelRoom({ state }: Transition, { channel, balanceMicro, owedMicro }: ChannelAccount): number {
  return balanceMicro - owedMicro - reserveMicro(leasesOn(state, channel))
}

/** Asks the wallet for a deposit if the member's channel is low, and the limits allow one. */
export function topUp(transition: Transition, { channel, peer, payment }: PaidMember): void {
  const account = accountOf(transition.state, channel)
  if (channel === undefined || account === undefined || !isLow(transition, account)) return
  if (transition.at.monoMs - (fundingOf(transition, channel)?.monoMs ?? -Infinity) < FUND_AGAIN_MS) return
  const members = activeMembers(transition, channel)
  const freeFor = (accounts: ChannelAccount[]): number =>
    limitRoom(transition, payment.currency) -
    idleMicro(transition, payment.currency, (each) => !accounts.includes(each))
  // Channels that are low share by their prices, so that those of a gang last equally long.
  const low = outgoingChannels(transition.state).filter((each) => isLow(transition, each))
  const sharing = low.flatMap((each) => activeMembers(transition, each.channel))
  const wantedMicro = leasesOn(transition.state, channel)
    .filter(isActive)
    .map(({ job, gang, member }) =>
      Math.min(costOfMs([member], depositMs(job, gang.startedAt !== undefined)), Math.max(0, costRoom(job)))
    )
    .reduce((sum, micro) => sum + micro, 0)
  const roomMicro = Math.min(
    wantedMicro,
    trustRoom(transition, peer, payment),
    freeFor([account]),
    shareOf(freeFor(low), members, sharing)
  )
  const balanceMicro = account.signedMicro + reserveMicro(leasesOn(transition.state, channel)) + roomMicro
  const isWorthFee =
    channelRoom(transition, account) < 0 || balanceMicro - account.balanceMicro >= costOfMs(members, MAX_UNPAID_MS)
  if (roomMicro < 0 || !isWorthFee) return
  setFunding(transition, channel, { balanceMicro, monoMs: transition.at.monoMs })
  transition.effects.push({ type: 'fundChannel', channel, balanceMicro })
}

/** What a plan shows about a paid bid. */
export function plannedPayment(
  transition: Transition,
  { peer, bid }: ReceivedBid,
  members: readonly ReceivedBid[],
  graceMs: number | undefined
): Pick<PlanRow, 'allowance' | 'depositMicro' | 'graceMs'> {
  if (bid.payment === undefined) return {}
  const { currency, chain } = bid.payment
  const allowance = allowanceAt(transition, peer, bid.payment)
  const planned = { allowance, ...(graceMs !== undefined && { graceMs }) }
  if (chain === undefined) return planned
  const job = transition.job(bid.job)
  const reserveOf = (bids: ReadonlyArray<ReceivedBid['bid']>): number =>
    bids.reduce(
      (sum, each) => sum + costOfMs([each], MAX_UNPAID_MS + (sellsGrace(each) ? billedGraceMs(graceMs) : 0)),
      0
    )
  const { hereMicro: heldMicro, elsewhereMicro } = idleDeposits(transition, peer, currency, chain)
  const others = members.flatMap((each) => (each.peer !== peer && each.bid.payment?.chain === chain ? each.bid : []))
  const sharing = [bid, ...others]
  const roomMicro = Math.min(
    costOfMs([bid], depositMs(job, false)),
    costRoom(job) - reserveOf(sharing),
    shareOf(limitRoom(transition, currency) - elsewhereMicro - reserveOf(sharing), [bid], sharing)
  )
  const wantedMicro = Math.min(allowance.micro, roomMicro + reserveOf([bid]))
  const isEnough = heldMicro >= costOfMs([bid], LOW_MS) + reserveOf([bid])
  return { ...planned, depositMicro: isEnough ? 0 : Math.max(0, wantedMicro - heldMicro) }
}

/** How long a deposit should last. A job that runs low after its start may have outrun its declared time. */
function depositMs({ spec: { needs } }: Job, hasStarted: boolean): number {
  const expectedMs = needs.durationMs > 0 && !hasStarted ? needs.durationMs + MARGIN_MS : DEPOSIT_MS
  return Math.ceil(Math.min(expectedMs, needs.termMs + MARGIN_MS, MAX_DEPOSIT_MS))
}

/** One channel's part of what is free. Until the limit is near, a part stays for the next provider. */
function shareOf(freeMicro: number, leases: Rates, sharing: Rates): number {
  const parts = costOfMs(sharing, MAX_DEPOSIT_MS) / costOfMs(leases, MAX_DEPOSIT_MS)
  const leastMicro = Math.min(freeMicro / parts, costOfMs(leases, 4 * LOW_MS))
  return Math.floor(Math.max(leastMicro, freeMicro / (parts + 1)))
}

function isLow(transition: Transition, account: ChannelAccount): boolean {
  const members = activeMembers(transition, account.channel)
  return members.length > 0 && channelRoom(transition, account) < costOfMs(members, LOW_MS)
}

function activeMembers({ state }: Transition, channel: Channel): PaidMember[] {
  return leasesOn(state, channel)
    .filter(isActive)
    .map(({ member }) => member)
}

type Funding = NonNullable<RequesterState['funding']>[string]

export function fundingOf({ state }: Transition, channel: Channel): Funding {
  return state.funding?.[channelKey(channel)]
}

/** Whether a deposit is on its way. */
export function isFunding(transition: Transition, channel: Channel): boolean {
  return (fundingOf(transition, channel)?.balanceMicro ?? 0) > 0
}

function setFunding(transition: Transition, channel: Channel, latest: Funding): void {
  const funding = { ...transition.state.funding, [channelKey(channel)]: latest }
  transition.record({ type: 'requester/viewChanged', volatile: true, change: { funding } })
}
