/** Watches the on-chain deposit behind a lease that is paid through a payment channel. */
import type { LeaseKey } from '../../effects.ts'
import { type Channel, type ChannelFunds, type ChannelReport, MAX_UNPAID_MS } from '../../payment/channel.ts'
import { costMicro } from '../../payment/money.ts'
import { accountOf, leasesOn } from '../channels.ts'
import { isLive } from '../lease-phases.ts'
import type { LeaseRow } from '../state.ts'
import { timerKey, type Transition } from '../transition.ts'
import { endUnpaid } from './ending.ts'

/** About one block time of the chain. */
const AWAIT_DEPOSIT_EVERY_MS = 2_000
const READ_EVERY_MS = 20_000

/** Whether the lease may start. */
export function isFunded(transition: Transition, row: LeaseRow): boolean {
  return row.channel === undefined || transition.member(row.lease).deposit !== undefined
}

/** Polls the payment channel from the Commit until the lease ends. A failed read is retried by the next poll. */
export function readDeposit(transition: Transition, row: LeaseRow): void {
  if (row.channel === undefined || !isLive(row.phase)) return
  transition.effects.push({ type: 'readChannel', channel: row.channel })
  scheduleRead(transition, row)
}

function scheduleRead(transition: Transition, row: LeaseRow): void {
  transition.setTimer(
    timerKey('deposit', row.lease),
    isFunded(transition, row) ? READ_EVERY_MS : AWAIT_DEPOSIT_EVERY_MS
  )
}

export function noteChainAccess(transition: Transition, { type, channel }: ChannelReport): void {
  for (const { lease, phase } of leasesOn(transition.state.table, channel))
    if (isLive(phase)) transition.updateMember(lease, { isChainUnreadable: type === 'channelFailed' })
}

/**
 * Ends a lease that has waited too long for its deposit. The wallet's error is not sent to the requester, because it
 * names the RPC endpoint.
 */
export function endUnfunded(transition: Transition, row: LeaseRow): void {
  const detail =
    transition.member(row.lease).isChainUnreadable === true
      ? 'the provider cannot check the deposit, because its RPC endpoint fails'
      : 'the provider saw no sufficient deposit in time'
  endUnpaid(transition, row, detail)
}

/** Returns the leases that may now be able to advance. */
export function onChannelRead(transition: Transition, channel: Channel, funds: ChannelFunds): LeaseKey[] {
  if (channel.provider !== transition.options.self) return []
  syncClaimedAmount(transition, channel, funds)
  const leases = leasesOn(transition.state.table, channel)
  const live = leases.filter(({ phase }) => isLive(phase))
  const { balanceMicro, withdrawableAt } = funds
  const deposit = { balanceMicro, readMono: transition.at.monoMs }
  // Ended leases also need the deposit, for their receipts.
  for (const row of leases) if (isFunded(transition, row)) transition.updateMember(row.lease, { deposit })
  const availableMicro = balanceMicro - accountOf(transition.state.table, channel).earnedMicro
  for (const row of live) {
    if (withdrawableAt !== undefined) {
      endUnpaid(transition, row, 'the requester is withdrawing its deposit')
      continue
    }
    const sharing = live.filter((other) => other === row || isFunded(transition, other))
    if (availableMicro > 0 && availableMicro >= atRiskMicro(sharing)) transition.updateMember(row.lease, { deposit })
    // One read serves all leases of the channel.
    scheduleRead(transition, row)
  }
  return live.map(({ lease }) => lease)
}

function atRiskMicro(leases: readonly LeaseRow[]): number {
  return leases.reduce(
    (sum, { grant }) => sum + costMicro(grant.priceMicroPerGpuHour, grant.units.length * MAX_UNPAID_MS),
    0
  )
}

/**
 * If more was claimed on chain than the journal ever recorded as earned, the journal was restored from a backup, so
 * record the claim. Smaller claims may have paid for a lease that was never billed, and then count towards the next
 * lease.
 */
function syncClaimedAmount(transition: Transition, channel: Channel, { claimedMicro }: ChannelFunds): void {
  if (claimedMicro > accountOf(transition.state.table, channel).peakMicro)
    transition.record({ type: 'provider/claimSeen', channel, claimedMicro })
}
