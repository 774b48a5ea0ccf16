/**
 * Routes the interpreter's reports to their handlers. A report whose epoch differs from its lease's epoch is stale, and
 * is dropped (invariant I3 in protocol/README.md).
 */
import type { LeaseKey } from '../effects.ts'
import type { Report } from '../inputs.ts'
import { announce, changeWallet } from './bidding/advert.ts'
import { onPoolReport } from './bidding/pool.ts'
import { onTunnelFailed } from './gang/apart.ts'
import { onCopyKept } from './gang/copy.ts'
import { onRankExited, onRankSaid } from './gang/exits.ts'
import { onKept, onProgramExited, onWorkFailed } from './gang/finish.ts'
import { onPrepared, onTunnelOpen, onTunnelUp } from './lease/mesh.ts'
import { onWorkReady } from './lease/start.ts'
import { onStopped } from './lease/ending.ts'
import { noteSpeeds } from './speed-notes.ts'
import { noteSlow } from './gang/slow.ts'
import { isRunning, LeasePhase } from './lease-phases.ts'
import { type LeaseRow, leaseKey } from './state.ts'
import type { Turn } from './turn.ts'
import { onSyncReported } from './lease/sync.ts'
import { noteChainAccess, onChannelRead } from './lease/deposit.ts'
import { onGraceOver } from './lease/paid-grace.ts'

/** Handles a report and returns the lease that it is about. Reports for the requester are ignored. */
export function onReport(turn: Turn, report: Report): LeaseKey[] {
  if (report.type === 'kept') return onKeptReport(turn, report)
  if (report.type === 'advertSeen') return onAdvertSeen(turn, report)
  if (report.type === 'heldArchives') {
    turn.updateLive({ archives: report.archives })
    return []
  }
  if (report.type === 'speedNotes') {
    noteSpeeds(turn, report.notes)
    return []
  }
  if (report.type === 'channelRead' || report.type === 'channelFailed') noteChainAccess(turn, report)
  if (report.type === 'channelRead') return onChannelRead(turn, report.channel, report.funds)
  if (report.type === 'wallet') changeWallet(turn, report.wallet)
  if (report.type === 'paymentPolicy') turn.updateLive({ isPrivate: report.isPrivate })
  if (report.type === 'pool') onPoolReport(turn, report.input)
  if (report.type === 'peerSlow') noteSlow(turn, report.peer)
  if (!('lease' in report)) return []
  const row = turn.row(report.lease)
  if (row === undefined || row.epoch !== report.epoch) {
    turn.emitDropped(report.type, 'stale', { lease: report.lease, epoch: report.epoch })
    return []
  }
  const handle = ON_REPORT[report.type] as ((turn: Turn, row: LeaseRow, report: LeaseReport) => void) | undefined
  handle?.(turn, row, report)
  return [row.lease]
}

type LeaseReport = Extract<Report, { lease: LeaseKey }>

const ON_REPORT: {
  readonly [T in LeaseReport['type']]?: (turn: Turn, row: LeaseRow, report: LeaseReport & { type: T }) => void
} = Object.freeze({
  prepared: onPrepared,
  tunnelOpen: (turn, row, { peer }) => onTunnelOpen(turn, row, peer),
  tunnelUp: (turn, row, { peer }) => onTunnelUp(turn, row, peer),
  tunnelFailed: onTunnelFailed,
  archiveFetched: (turn, row, { bytesPerSecond }) => measured(turn, row, bytesPerSecond),
  headListening: (turn, row) => turn.emit('head:listening', row),
  workReady: onWorkReady,
  workFailed: onWorkFailed,
  programExited(turn, row, report) {
    const gang = turn.gang(row.lease)
    if (gang === undefined) onRankExited(turn, row, report)
    else onProgramExited(turn, gang, report)
  },
  reported: onReported,
  scalarsLogged: onScalarsLogged,
  syncReported: (turn, row, { reported }) => onSyncReported(turn, row, reported),
  preparing: (turn, { lease }, { line }) => turn.updateMember(lease, { preparing: { line, mono: turn.at.monoMs } }),
  stored: (turn, { lease }, { changes }) => turn.updateMember(lease, { stored: changes }),
  rankSaid: onRankSaid,
  graceOver: onGraceOver,
  stopped: onStopped
})

/** How many requesters' download rates are remembered. */
const MAX_RATES = 256

/** Stores a measured download rate for later bids. */
function measured(turn: Turn, { requester }: LeaseRow, bytesPerSecond: number): void {
  if (bytesPerSecond <= 0) return
  const { [requester]: before = bytesPerSecond, ...others } = turn.state.live.rates
  const latest = Object.fromEntries(Object.entries(others).slice(1 - MAX_RATES))
  turn.updateLive({ rates: { ...latest, [requester]: Math.round((before + bytesPerSecond) / 2) } })
}

/**
 * Raises the sequence number so that the next advert supersedes the one seen. Republishes immediately only after a
 * tombstone, which hides this provider. Otherwise two live machines with one key would keep overwriting each other.
 */
function onAdvertSeen(turn: Turn, { seq, ended }: Report & { type: 'advertSeen' }): LeaseKey[] {
  if (seq <= turn.state.live.advertSeq) return []
  turn.updateLive({ advertSeq: seq })
  if (ended) announce(turn)
  return []
}

function onKeptReport(turn: Turn, report: Report & { type: 'kept' }): LeaseKey[] {
  const lease = leaseKey(report.job, report.attempt)
  const gang = turn.gang(lease)
  const copy = turn.state.table.copies[lease]
  if (gang !== undefined) onKept(turn, gang)
  // The copy is not complete if files are missing. Its timer will request them again.
  else if (copy !== undefined && report.missing.length === 0) onCopyKept(turn, copy)
  return [lease]
}

/**
 * Forwards the program's progress to the requester, with a sequence number. The last report also goes into the Result.
 * The node has already limited its size and rate.
 */
function onReported(turn: Turn, row: LeaseRow, report: Extract<Report, { type: 'reported' }>): void {
  const { lease, job, attempt, epoch, requester } = row
  if (!isRunning(row.phase)) return turn.emitDropped('reported', 'not running', { lease, epoch })
  const number = (turn.member(lease).lastReport?.number ?? 0) + 1
  const lastReport = { number, metrics: report.metrics, step: report.step }
  turn.updateMember(lease, { lastReport })
  turn.send(requester, { type: 'progress', job, attempt, epoch, ...lastReport })
}

/** Forwards scalars, even during a stop, when the program logs its final values. */
function onScalarsLogged(
  turn: Turn,
  row: LeaseRow,
  { curves, summary }: LeaseReport & { type: 'scalarsLogged' }
): void {
  const { lease, job, attempt, epoch, requester, phase, commit } = row
  if (commit?.readsScalars !== true || !(isRunning(phase) || phase === LeasePhase.stopping)) return
  const number = (turn.member(lease).scalars?.number ?? 0) + 1
  turn.updateMember(lease, { scalars: { number, curves: summary } })
  turn.send(requester, { type: 'scalars', job, attempt, epoch, number, curves })
}
