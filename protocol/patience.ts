/** Selects the timers that pause while this process is stalled or suspended (README, section 9). */
import type { PeerState } from './peer.ts'
import { GangPhase } from './provider/gang-phases.ts'
import { LeasePhase } from './provider/lease-phases.ts'
import { timerKey } from './provider/transition.ts'
import { JobState } from './requester/job-states.ts'
import { parseTimerKey } from './requester/phases.ts'

const WAITING_JOB_STATES: ReadonlySet<JobState> = new Set([
  JobState.offered,
  JobState.awarding,
  JobState.committing,
  JobState.forming,
  JobState.withdrawing,
  JobState.finishing,
  JobState.salvaging
])
const WAITING_LEASE_PHASES: ReadonlySet<LeasePhase> = new Set([LeasePhase.leased, LeasePhase.withdrawing])

/**
 * Whether a newly set timer waits for other peers to respond or start. Timers for lease terms, holds (short
 * reservations of units) and renewals do not: they are commitments to others, and keep running while this process is
 * stalled.
 */
export function isDeadlineForOthers({ requester, provider }: PeerState, key: string): boolean {
  const { job = '', name } = parseTimerKey(key) ?? {}
  const state = requester.jobs[job]?.state
  if (state !== undefined) return name !== 'repeat' && WAITING_JOB_STATES.has(state)
  const lease = key.split('/').slice(2).join('/')
  const phase = provider.table.leases[lease]?.phase
  if (key === timerKey('phase', lease)) return phase !== undefined && WAITING_LEASE_PHASES.has(phase)
  // After the outcome, the lead waits for the other members to end.
  const gang = provider.table.gangs[lease]
  return key === timerKey('gang', lease) && gang?.phase === GangPhase.finishing && gang.started !== undefined
}
