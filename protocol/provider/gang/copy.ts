/** The copy of a result. The next delegate fetches it from the lead and keeps it, in case the lead goes away. */
import type { MessageOf } from '../../messages/messages.ts'
import { REFETCH_MS } from '../../limits.ts'
import type { Copy, LeaseRow } from '../state.ts'
import { distinct, timerKey, type Turn } from '../turn.ts'
import { epochOf } from '../lease/mesh.ts'
import { CopyPhase } from '../gang-phases.ts'

/**
 * Accepts a Result that names this peer as a holder. If this peer is also the requester, the requester state machine
 * handles it instead.
 */
export function onResult(turn: Turn, row: LeaseRow, { from, body }: MessageOf<'result'>): void {
  const { self } = turn.options
  if (row.requester === self || row.commit?.driver === self) return
  if (from !== row.commit?.driver || !body.holders.includes(self))
    return turn.drop(from, body, 'not from the lead to a holder')
  // The files are written to this disk, so only one output of each member is accepted.
  const peers = body.outputs.map(({ peer }) => peer)
  if (distinct(peers).length < peers.length || peers.some((peer) => epochOf(row.commit, peer) === undefined))
    return turn.drop(from, body, 'outputs that are not one of each member')
  const { lease, epoch, job, attempt, requester } = row
  const known = turn.state.table.copies[lease]
  if (row.copied || known?.phase === CopyPhase.kept) return turn.send(from, { type: 'resultAck', job, attempt })
  if (known !== undefined) return
  const { retentionMs } = row.commit.terms
  const about = { lease, epoch, job, attempt, driver: from, requester, retentionMs, wall: turn.at.wallMs }
  turn.record({ type: 'provider/copyAsked', ...about, result: body })
  keepCopy(turn, lease)
}

/** Fetches the copy if it is not complete yet, and starts its timer. */
export function keepCopy(turn: Turn, lease: string): void {
  const copy = turn.state.table.copies[lease]
  if (copy === undefined) return
  const { job, attempt, driver, requester, result } = copy
  const { outputs, log } = result
  if (copy.phase === CopyPhase.fetching) {
    turn.effects.push({ type: 'keepOutputs', job, attempt, outputs, log, from: [driver], requester })
  }
  const left = copy.keptAt + copy.retentionMs - turn.at.wallMs
  turn.setTimer(timerKey('copy', lease), copy.phase === CopyPhase.fetching ? Math.min(REFETCH_MS, left) : left)
}

/** All files of the copy are on this disk. */
export function onCopyKept(turn: Turn, copy: Copy): void {
  if (copy.phase !== CopyPhase.fetching) return
  const { lease, job, attempt, driver } = copy
  turn.record({ type: 'provider/copyKept', lease, epoch: 0 })
  turn.send(driver, { type: 'resultAck', job, attempt })
  keepCopy(turn, lease)
}

/** Removes the copy after its retention time, or else tries again to fetch it. */
export function onCopyTimer(turn: Turn, copy: Copy): void {
  if (turn.at.wallMs - copy.keptAt >= copy.retentionMs) return dropCopy(turn, copy)
  keepCopy(turn, copy.lease)
}

/** Drops the copy once the requester has acknowledged the result, directly or through the lead. */
export function onCopyAck(turn: Turn, copy: Copy, from: string): void {
  if (from === copy.requester || from === copy.driver) dropCopy(turn, copy)
}

function dropCopy(turn: Turn, copy: Copy): void {
  const { lease, job, attempt } = copy
  turn.record({ type: 'provider/copyDropped', lease, epoch: 0 })
  turn.effects.push({ type: 'clearTimer', key: timerKey('copy', lease) }, { type: 'dropOutputs', job, attempt })
}
