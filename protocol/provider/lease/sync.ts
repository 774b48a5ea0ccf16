/**
 * With `needs.sync`, a job's training processes synchronize through Swarm and report their status. This module forwards
 * it to the requester and the lead (`commit.driver`). See README, section 9.6. An added Ray worker reports
 * in the same way that it has joined (9.7).
 */
import type { MessageOf, PeerId } from '../../messages/messages.ts'
import { mergeSync, NO_SYNC, type SyncEvent, type SyncState } from '../../messages/sync.ts'
import type { Gang, LeaseRow } from '../state.ts'
import { distinct, type Transition } from '../transition.ts'
import { epochOf } from './mesh.ts'
import { isOriginal, revisionOf, survivesLosses } from '../../messages/roster.ts'
import { isRunning } from '../lease-phases.ts'

export function syncOf(transition: Transition, lease: string, peer = transition.options.self): SyncState {
  return transition.member(lease).syncs?.[peer] ?? NO_SYNC
}

export function noteSync(transition: Transition, lease: string, peer: PeerId, update: SyncState): void {
  const { syncs } = transition.member(lease)
  transition.updateMember(lease, { syncs: { ...syncs, [peer]: mergeSync(syncOf(transition, lease, peer), update) } })
}

function reportsStatus({ needs, commit }: LeaseRow): boolean {
  return needs.sync !== undefined || commit?.amendment !== undefined
}

export function onSyncReported(transition: Transition, row: LeaseRow, reported: SyncEvent): void {
  if (!reportsStatus(row) || !isRunning(row.phase)) return
  if (reported.event === 'started' && survivesLosses(row.needs) && row.resilient !== true)
    transition.record({ type: 'provider/leaseResilient', lease: row.lease, epoch: row.epoch })
  const previous = syncOf(transition, row.lease)
  noteSync(transition, row.lease, transition.options.self, { ...NO_SYNC, ...updateOf(transition, row, reported) })
  // Send only on a change. The state is bounded, so this also bounds the number of messages that a program can cause.
  if (JSON.stringify(previous) !== JSON.stringify(syncOf(transition, row.lease))) sendSyncStatus(transition, row)
}

function updateOf(transition: Transition, { lease, commit }: LeaseRow, reported: SyncEvent): Partial<SyncState> {
  switch (reported.event) {
    case 'started':
      return { started: true }
    case 'saved':
      return { savedBy: transition.options.self }
    case 'note':
      return { notes: [reported.text] }
    case 'lost': {
      const { members = [] } = commit ?? {}
      const { rank, replacement } = reported
      const member = members[replacement === 0 ? rank : members.filter(isOriginal).length + replacement - 1]
      return member ? { lost: distinct([...syncOf(transition, lease).lost, member.peer]), left: reported.left } : {}
    }
  }
}

export function sendSyncStatus(transition: Transition, row: LeaseRow): void {
  const { lease, job, attempt, epoch, commit, requester } = row
  if (!reportsStatus(row) || commit === undefined) return
  const status = { job, attempt, epoch, sync: syncOf(transition, lease), revision: revisionOf(commit) }
  const lead = commit.driver === transition.options.self ? [] : [commit.driver]
  for (const peer of distinct([requester, ...lead])) transition.send(peer, { type: 'syncStatus', ...status })
}

export function onSyncStatus(transition: Transition, row: LeaseRow, { from, body }: MessageOf<'syncStatus'>): void {
  if (body.epoch !== epochOf(row.commit, from)) return transition.drop(from, body, 'not of a member under its epoch')
  noteSync(transition, row.lease, from, body.sync)
}

/** The merged training state of the attempt, for the Result. */
export function syncField(transition: Transition, { lease, commit, lost: losses = [] }: Gang): { sync?: SyncState } {
  if (transition.row(lease)?.needs.sync === undefined) return {}
  const lost = losses.map(({ peer }) => peer)
  const remaining = commit.members.filter((member) => isOriginal(member) && !lost.includes(member.peer))
  const merged = remaining.map(({ peer }) => syncOf(transition, lease, peer)).reduce(mergeSync, NO_SYNC)
  return { sync: { ...merged, lost, left: remaining.length } }
}
