/** Opens the payment channels to a job's members, and keeps them funded. */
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
import { allowanceAt, idleDeposits, idleMicro, remainingLimitMicro, remainingTrustMicro } from './allowance.ts'
import { remainingCostMicro } from './max-cost.ts'
import { saveAccount } from './vouchers.ts'
import { billedGraceMs } from '../../fit/paid-grace.ts'

/**
 * A channel is topped up when its balance covers less run time than this, which leaves time for a slow or failed
 * transaction.
 */
const LOW_BALANCE_MS = 300_000
/**
 * The run time that a deposit covers, unless the job declares its duration. Unused money can take a week to withdraw.
 */
const DEPOSIT_MS = 3_600_000
const MAX_DEPOSIT_MS = 86_400_000
/** Added to a declared duration, so that a job that finishes on time needs no top-up. */
const MARGIN_MS = 2 * LOW_BALANCE_MS
/** The delay before a deposit that has not arrived is requested from the wallet again. */
const FUND_RETRY_MS = 60_000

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

/**
 * Opens the members' channels after a Commit. Each channel is read before any deposit, since its provider may have
 * refunded the last one.
 */
export function openChannels(transition: Transition, members: readonly Member[]): void {
  for (const { grant } of members) {
    const { payment, channel } = paymentOf(transition, grant)
    if (payment === undefined || channel === undefined) continue
    const emptyAccount = {
      channel,
      currency: payment.currency,
      signedMicro: 0,
      owedMicro: 0,
      balanceMicro: 0,
      isWithdrawing: false
    }
    const account = accountOf(transition.state, channel) ?? emptyAccount
    const { voucher } = grant.body
    // A valid voucher above the recorded total means that this node was restored from a backup.
    const wasRestored =
      voucher && voucher.totalMicro > account.signedMicro && transition.context.vouchers?.verify(channel, voucher)
    saveAccount(transition, wasRestored ? { ...account, owedMicro: voucher.totalMicro } : account)
    if (!isFunding(transition, channel)) setFunding(transition, channel, undefined)
    transition.effects.push({ type: 'readChannel', channel })
  }
}

/** Updates an account from the result of reading its channel on the blockchain. */
export function noteChannel(transition: Transition, account: ChannelAccount, report: ChannelReport): void {
  const { channel } = account
  if (report.type === 'channelFailed')
    return setFunding(transition, channel, { balanceMicro: 0, monoMs: transition.at.monoMs, failure: report.reason })
  const { balanceMicro, claimedMicro, withdrawableAt } = report.funds
  const isWithdrawing = withdrawableAt !== undefined
  const funding = fundingOf(transition, channel)
  if (funding !== undefined && funding.failure === undefined && balanceMicro >= funding.balanceMicro)
    setFunding(transition, channel, undefined)
  // Only a claim above all known vouchers means that this node was restored from a backup. A smaller one may be for a
  // lease that was not billed in the end.
  const owedMicro = claimedMicro > account.signedMicro ? claimedMicro : account.owedMicro
  if (balanceMicro !== account.balanceMicro || isWithdrawing !== account.isWithdrawing || owedMicro > account.owedMicro)
    saveAccount(transition, { ...account, balanceMicro, isWithdrawing, owedMicro })
}

/** A channel's balance minus its debts and reserves. */
export function channelAvailableMicro(
  { state }: Transition,
  { channel, balanceMicro, owedMicro }: ChannelAccount
): number {
  return balanceMicro - owedMicro - reserveMicro(leasesOn(state, channel))
}

/** Asks the wallet for a deposit if the member's channel is low, and the limits allow one. */
export function topUp(transition: Transition, { channel, peer, payment }: PaidMember): void {
  const account = accountOf(transition.state, channel)
  if (channel === undefined || account === undefined || !isLow(transition, account)) return
  if (transition.at.monoMs - (fundingOf(transition, channel)?.monoMs ?? -Infinity) < FUND_RETRY_MS) return
  const members = activeMembers(transition, channel)
  const availableFor = (accounts: ChannelAccount[]): number =>
    remainingLimitMicro(transition, payment.currency) -
    idleMicro(transition, payment.currency, (each) => !accounts.includes(each))
  // Low channels share the available money in proportion to their prices, so that the deposits of one job last equally
  // long.
  const lowAccounts = outgoingChannels(transition.state).filter((each) => isLow(transition, each))
  const competingMembers = lowAccounts.flatMap((each) => activeMembers(transition, each.channel))
  const wantedMicro = leasesOn(transition.state, channel)
    .filter(isActive)
    .map(({ job, gang, member }) =>
      Math.min(costOfMs([member], depositMs(job, gang.startedAt !== undefined)), Math.max(0, remainingCostMicro(job)))
    )
    .reduce((sum, micro) => sum + micro, 0)
  const headroomMicro = Math.min(
    wantedMicro,
    remainingTrustMicro(transition, peer, payment),
    availableFor([account]),
    shareOf(availableFor(lowAccounts), members, competingMembers)
  )
  const balanceMicro = account.signedMicro + reserveMicro(leasesOn(transition.state, channel)) + headroomMicro
  const isWorthFee =
    channelAvailableMicro(transition, account) < 0 ||
    balanceMicro - account.balanceMicro >= costOfMs(members, MAX_UNPAID_MS)
  if (headroomMicro < 0 || !isWorthFee) return
  setFunding(transition, channel, { balanceMicro, monoMs: transition.at.monoMs })
  transition.effects.push({ type: 'fundChannel', channel, balanceMicro })
}

/** The payment details that a plan shows for a paid bid. */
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
    bids.reduce((sum, each) => sum + costOfMs([each], MAX_UNPAID_MS + billedGraceMs(graceMs)), 0)
  const { hereMicro: heldMicro, elsewhereMicro } = idleDeposits(transition, peer, currency, chain)
  const others = members.flatMap((each) => (each.peer !== peer && each.bid.payment?.chain === chain ? each.bid : []))
  const competingBids = [bid, ...others]
  const headroomMicro = Math.min(
    costOfMs([bid], depositMs(job, false)),
    remainingCostMicro(job) - reserveOf(competingBids),
    shareOf(remainingLimitMicro(transition, currency) - elsewhereMicro - reserveOf(competingBids), [bid], competingBids)
  )
  const wantedMicro = Math.min(allowance.micro, headroomMicro + reserveOf([bid]))
  const isEnough = heldMicro >= costOfMs([bid], LOW_BALANCE_MS) + reserveOf([bid])
  return { ...planned, depositMicro: isEnough ? 0 : Math.max(0, wantedMicro - heldMicro) }
}

/** How long a deposit should last. A job that runs low after its start may have exceeded its declared duration. */
function depositMs({ spec: { needs } }: Job, hasStarted: boolean): number {
  const expectedMs = needs.durationMs > 0 && !hasStarted ? needs.durationMs + MARGIN_MS : DEPOSIT_MS
  return Math.ceil(Math.min(expectedMs, needs.termMs + MARGIN_MS, MAX_DEPOSIT_MS))
}

/**
 * One channel's share of the available money. Unless the limit is nearly reached, one share is kept back for the next
 * provider.
 */
function shareOf(freeMicro: number, leases: Rates, competingLeases: Rates): number {
  const shareCount = costOfMs(competingLeases, MAX_DEPOSIT_MS) / costOfMs(leases, MAX_DEPOSIT_MS)
  const minMicro = Math.min(freeMicro / shareCount, costOfMs(leases, 4 * LOW_BALANCE_MS))
  return Math.floor(Math.max(minMicro, freeMicro / (shareCount + 1)))
}

function isLow(transition: Transition, account: ChannelAccount): boolean {
  const members = activeMembers(transition, account.channel)
  return members.length > 0 && channelAvailableMicro(transition, account) < costOfMs(members, LOW_BALANCE_MS)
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

/** Whether a deposit is pending. */
export function isFunding(transition: Transition, channel: Channel): boolean {
  return (fundingOf(transition, channel)?.balanceMicro ?? 0) > 0
}

function setFunding(transition: Transition, channel: Channel, latest: Funding): void {
  const funding = { ...transition.state.funding, [channelKey(channel)]: latest }
  transition.record({ type: 'requester/viewChanged', volatile: true, change: { funding } })
}
