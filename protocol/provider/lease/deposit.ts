/** Watches the deposit behind a lease that is paid through a channel. */
import type { LeaseKey } from '../../effects.ts'
import { type Channel, type ChannelFunds, type ChannelReport, MAX_UNPAID_MS } from '../../payment/channel.ts'
import { costMicro } from '../../payment/money.ts'
import { accountOf, leasesOn } from '../channels.ts'
import { isLive } from '../lease-phases.ts'
import type { LeaseRow } from '../state.ts'
import { timerKey, type Turn } from '../turn.ts'
import { endUnpaid } from './ending.ts'

/** About the time of one block. */
const AWAIT_DEPOSIT_EVERY_MS = 2_000
const READ_EVERY_MS = 20_000

/** Whether the lease may start. */
export function isFunded(turn: Turn, row: LeaseRow): boolean {
  return row.channel === undefined || turn.member(row.lease).deposit !== undefined
}

/** Reads the channel from the Commit until the lease ends. A failed read is simply repeated. */
export function readDeposit(turn: Turn, row: LeaseRow): void {
  if (row.channel === undefined || !isLive(row.phase)) return
  turn.effects.push({ type: 'readChannel', channel: row.channel })
  scheduleRead(turn, row)
}

function scheduleRead(turn: Turn, row: LeaseRow): void {
  turn.setTimer(timerKey('deposit', row.lease), isFunded(turn, row) ? READ_EVERY_MS : AWAIT_DEPOSIT_EVERY_MS)
}

export function noteChainAccess(turn: Turn, { type, channel }: ChannelReport): void {
  for (const { lease, phase } of leasesOn(turn.state.table, channel))
    if (isLive(phase)) turn.updateMember(lease, { isChainUnreadable: type === 'channelFailed' })
}

/** Ends a lease that has waited too long for its deposit. The wallet's error stays here, since it names the endpoint. */
export function endUnfunded(turn: Turn, row: LeaseRow): void {
  const detail =
    turn.member(row.lease).isChainUnreadable === true
      ? 'the provider cannot check the deposit, because its RPC endpoint fails'
      : 'the provider saw no sufficient deposit in time'
  endUnpaid(turn, row, detail)
}

/** Returns the leases that may now be able to advance. */
export function onChannelRead(turn: Turn, channel: Channel, funds: ChannelFunds): LeaseKey[] {
  if (channel.provider !== turn.options.self) return []
  catchUp(turn, channel, funds)
  const leases = leasesOn(turn.state.table, channel)
  const live = leases.filter(({ phase }) => isLive(phase))
  const { balanceMicro, withdrawableAt } = funds
  const deposit = { balanceMicro, readMono: turn.at.monoMs }
  // Ended leases need it for their receipts.
  for (const row of leases) if (isFunded(turn, row)) turn.updateMember(row.lease, { deposit })
  const roomMicro = balanceMicro - accountOf(turn.state.table, channel).earnedMicro
  for (const row of live) {
    if (withdrawableAt !== undefined) {
      endUnpaid(turn, row, 'the requester is withdrawing its deposit')
      continue
    }
    const sharing = live.filter((other) => other === row || isFunded(turn, other))
    if (roomMicro > 0 && roomMicro >= atRiskMicro(sharing)) turn.updateMember(row.lease, { deposit })
    // One read serves all leases of the channel.
    scheduleRead(turn, row)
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
 * Claims beyond anything that the journal has earned mean that it was restored from a backup. Smaller ones may have
 * paid for a lease that was not billed in the end, and then pay for the next.
 */
function catchUp(turn: Turn, channel: Channel, { claimedMicro }: ChannelFunds): void {
  if (claimedMicro > accountOf(turn.state.table, channel).peakMicro)
    turn.record({ type: 'provider/claimSeen', channel, claimedMicro })
}
