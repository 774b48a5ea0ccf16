/**
 * Routes reports to their handlers. Reports come from the interpreter, the part of the node that executes this state
 * machine's effects. A report whose epoch (the provider's sequence number for the lease) differs from its lease's is
 * stale, and is dropped (invariant I3 in protocol/README.md).
 */
import type { LeaseKey } from '../effects.ts'
import type { Report } from '../inputs.ts'
import { announce, changeWallet } from './bidding/advert.ts'
import { onPoolReport } from './bidding/pool.ts'
import { onTunnelFailed } from './gang/apart.ts'
import { onCopyKept } from './gang/copy.ts'
import { onRankExited, onRankLogLines } from './gang/exits.ts'
import { onKept, onProgramExited, onWorkFailed } from './gang/finish.ts'
import { onPrepared, onTunnelOpen, onTunnelUp } from './lease/mesh.ts'
import { onWorkReady } from './lease/start.ts'
import { onStopped } from './lease/ending.ts'
import { recordSpeedNotes } from './speed-notes.ts'
import { noteSlow } from './gang/slow.ts'
import { isRunning, LeasePhase } from './lease-phases.ts'
import { type LeaseRow, leaseKey } from './state.ts'
import type { Transition } from './transition.ts'
import { onSyncReported } from './lease/sync.ts'
import { noteChainAccess, onChannelRead } from './lease/deposit.ts'
import { onGraceOver } from './lease/paid-grace.ts'
import { rows } from './units.ts'
import { noteGone } from './gang/outage.ts'
import { onPeersRemoved } from './removal/removal.ts'
import { onMemberDrained } from './gang/losses.ts'
import { onOutdatedRequester } from './update/outdated.ts'

/** Handles a report and returns the lease that it is about. Reports for the requester are ignored. */
export function onReport(transition: Transition, report: Report): LeaseKey[] {
  if (report.type === 'kept') return onKeptReport(transition, report)
  if (report.type === 'advertSeen') return onAdvertSeen(transition, report)
  if (report.type === 'peersRemoved') return onPeersRemoved(transition, report)
  if (report.type === 'heldArchives') {
    transition.updateLive({ archives: report.archives })
    return []
  }
  if (report.type === 'speedNotes') {
    recordSpeedNotes(transition, report.notes)
    return []
  }
  if (report.type === 'channelRead' || report.type === 'channelFailed') noteChainAccess(transition, report)
  if (report.type === 'channelRead') return onChannelRead(transition, report.channel, report.funds)
  if (report.type === 'wallet') changeWallet(transition, report.wallet)
  if (report.type === 'paymentPolicy') transition.updateLive({ isPrivate: report.isPrivate })
  if (report.type === 'pool') onPoolReport(transition, report.input)
  if (report.type === 'outdated') onOutdatedRequester(transition, report.peer)
  if (report.type === 'peerSlow') noteSlow(transition, report.peer)
  if (report.type === 'peerGone') for (const each of rows(transition)) noteGone(transition, each, report.peer)
  return 'lease' in report ? onLeaseReport(transition, report) : []
}

function onLeaseReport(transition: Transition, report: LeaseReport): LeaseKey[] {
  const row = transition.row(report.lease)
  if (row === undefined || row.epoch !== report.epoch) {
    transition.emitDropped(report.type, 'stale', { lease: report.lease, epoch: report.epoch })
    return []
  }
  const handle = REPORT_HANDLERS[report.type] as
    | ((transition: Transition, row: LeaseRow, report: LeaseReport) => void)
    | undefined
  handle?.(transition, row, report)
  return [row.lease]
}

type LeaseReport = Extract<Report, { lease: LeaseKey }>

const REPORT_HANDLERS: {
  readonly [T in LeaseReport['type']]?: (
    transition: Transition,
    row: LeaseRow,
    report: LeaseReport & { type: T }
  ) => void
} = Object.freeze({
  prepared: onPrepared,
  tunnelOpen: (transition, row, { peer }) => onTunnelOpen(transition, row, peer),
  tunnelUp: (transition, row, { peer }) => onTunnelUp(transition, row, peer),
  tunnelFailed: onTunnelFailed,
  archiveFetched: (transition, row, { bytesPerSecond }) => recordDownloadRate(transition, row, bytesPerSecond),
  headListening: (transition, row) => transition.emit('head:listening', row),
  workReady: onWorkReady,
  workFailed: onWorkFailed,
  programExited(transition, row, report) {
    const gang = transition.gang(row.lease)
    if (gang === undefined) onRankExited(transition, row, report)
    else onProgramExited(transition, gang, report)
  },
  reported: onReported,
  scalarsLogged: onScalarsLogged,
  syncReported: (transition, row, { reported }) => onSyncReported(transition, row, reported),
  preparing: (transition, { lease }, { line }) =>
    transition.updateMember(lease, { preparing: { line, mono: transition.at.monoMs } }),
  stored: (transition, { lease }, { changes }) => transition.updateMember(lease, { stored: changes }),
  checkpointed: (transition, { lease }, { checkpointAttempt }) => transition.updateMember(lease, { checkpointAttempt }),
  nodesWanted: (transition, { lease }, { nodes }) => transition.updateMember(lease, { nodesWanted: nodes }),
  memberDrained: onMemberDrained,
  rankSaid: onRankLogLines,
  graceOver: onGraceOver,
  stopped: onStopped
})

/** How many requesters' download rates are remembered. */
const MAX_RATES = 256

/** Stores a measured download rate for later bids. */
function recordDownloadRate(transition: Transition, { requester }: LeaseRow, bytesPerSecond: number): void {
  if (bytesPerSecond <= 0) return
  const { [requester]: previousRate = bytesPerSecond, ...others } = transition.state.live.rates
  const latest = Object.fromEntries(Object.entries(others).slice(1 - MAX_RATES))
  transition.updateLive({ rates: { ...latest, [requester]: Math.round((previousRate + bytesPerSecond) / 2) } })
}

/**
 * Handles one of this provider's own adverts that was found in the network. Raises the sequence number so that the next
 * advert supersedes it. Republishes immediately only after a tombstone (`ended`), which hides this provider. Otherwise
 * two live machines with one key would keep overwriting each other.
 */
function onAdvertSeen(transition: Transition, { seq, ended }: Report & { type: 'advertSeen' }): LeaseKey[] {
  if (seq <= transition.state.live.advertSeq) return []
  transition.updateLive({ advertSeq: seq })
  if (ended) announce(transition)
  return []
}

/**
 * Handles the report that a result's files have been stored locally, at the lead or at the member that backs up the
 * result.
 */
function onKeptReport(transition: Transition, report: Report & { type: 'kept' }): LeaseKey[] {
  const lease = leaseKey(report.job, report.attempt)
  const gang = transition.gang(lease)
  const copy = transition.state.table.copies[lease]
  if (gang !== undefined) onKept(transition, gang)
  // The copy is not complete if files are missing. Its timer will request them again.
  else if (copy !== undefined && report.missing.length === 0) onCopyKept(transition, copy)
  return [lease]
}

/**
 * Forwards the program's progress to the requester, with a sequence number. The last report also goes into the Result.
 * The node has already limited its size and rate.
 */
function onReported(transition: Transition, row: LeaseRow, report: Extract<Report, { type: 'reported' }>): void {
  const { lease, job, attempt, epoch, requester } = row
  if (!isRunning(row.phase)) return transition.emitDropped('reported', 'not running', { lease, epoch })
  const number = (transition.member(lease).lastReport?.number ?? 0) + 1
  const lastReport = { number, metrics: report.metrics, step: report.step }
  transition.updateMember(lease, { lastReport })
  transition.send(requester, { type: 'progress', job, attempt, epoch, ...lastReport })
}

/** Forwards scalars, even during a stop, when the program logs its final values. */
function onScalarsLogged(
  transition: Transition,
  row: LeaseRow,
  { curves, summary }: LeaseReport & { type: 'scalarsLogged' }
): void {
  const { lease, job, attempt, epoch, requester, phase } = row
  if (!isRunning(phase) && phase !== LeasePhase.stopping) return
  const number = (transition.member(lease).scalars?.number ?? 0) + 1
  transition.updateMember(lease, { scalars: { number, curves: summary } })
  transition.send(requester, { type: 'scalars', job, attempt, epoch, number, curves })
}
