/** Passes on what the training processes of a job with `needs.sync` report (README, section 9.6). */
import type { MessageOf, PeerId } from '../../messages/messages.ts'
import { mergeSync, NO_SYNC, type SyncEvent, type SyncState } from '../../messages/sync.ts'
import type { Gang, LeaseRow } from '../state.ts'
import { distinct, type Turn } from '../turn.ts'
import { epochOf } from './mesh.ts'
import { isOriginal, revisionOf, survivesLosses } from '../../messages/roster.ts'
import { isRunning } from '../lease-phases.ts'

export function syncOf(turn: Turn, lease: string, peer = turn.options.self): SyncState {
  return turn.member(lease).syncs?.[peer] ?? NO_SYNC
}

export function noteSync(turn: Turn, lease: string, peer: PeerId, update: SyncState): void {
  const { syncs } = turn.member(lease)
  turn.updateMember(lease, { syncs: { ...syncs, [peer]: mergeSync(syncOf(turn, lease, peer), update) } })
}

export function onSyncReported(turn: Turn, row: LeaseRow, reported: SyncEvent): void {
  if (row.needs.sync === undefined || !isRunning(row.phase)) return
  if (reported.event === 'started' && survivesLosses(row.needs) && row.resilient !== true)
    turn.record({ type: 'provider/leaseResilient', lease: row.lease, epoch: row.epoch })
  const before = syncOf(turn, row.lease)
  noteSync(turn, row.lease, turn.options.self, { ...NO_SYNC, ...updateOf(turn, row, reported) })
  // The state is bounded, and so is the number of messages that a program can cause.
  if (JSON.stringify(before) !== JSON.stringify(syncOf(turn, row.lease))) sendSyncStatus(turn, row)
}

function updateOf(turn: Turn, { lease, commit }: LeaseRow, reported: SyncEvent): Partial<SyncState> {
  switch (reported.event) {
    case 'started':
      return { started: true }
    case 'saved':
      return { savedBy: turn.options.self }
    case 'note':
      return { notes: [reported.text] }
    case 'lost': {
      const { members = [] } = commit ?? {}
      const { rank, replacement } = reported
      const member = members[replacement === 0 ? rank : members.filter(isOriginal).length + replacement - 1]
      return member ? { lost: distinct([...syncOf(turn, lease).lost, member.peer]), left: reported.left } : {}
    }
  }
}

export function sendSyncStatus(turn: Turn, { lease, job, attempt, epoch, needs, commit, requester }: LeaseRow): void {
  if (needs.sync === undefined || commit === undefined) return
  const status = { job, attempt, epoch, sync: syncOf(turn, lease), revision: revisionOf(commit) }
  const lead = commit.driver === turn.options.self ? [] : [commit.driver]
  for (const peer of distinct([requester, ...lead])) turn.send(peer, { type: 'syncStatus', ...status })
}

export function onSyncStatus(turn: Turn, row: LeaseRow, { from, body }: MessageOf<'syncStatus'>): void {
  if (body.epoch !== epochOf(row.commit, from)) return turn.drop(from, body, 'not of a member under its epoch')
  noteSync(turn, row.lease, from, body.sync)
}

/** The merged training state of the attempt, for the Result. */
export function syncField(turn: Turn, { lease, commit, lost: losses = [] }: Gang): { sync?: SyncState } {
  if (turn.row(lease)?.needs.sync === undefined) return {}
  const lost = losses.map(({ peer }) => peer)
  const left = commit.members.filter((member) => isOriginal(member) && !lost.includes(member.peer))
  const all = left.map(({ peer }) => syncOf(turn, lease, peer)).reduce(mergeSync, NO_SYNC)
  return { sync: { ...all, lost, left: left.length } }
}
