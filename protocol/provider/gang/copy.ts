/**
 * The backup copy of a result. Another member, the next in the Commit's `delegates`, downloads it from the lead
 * (`driver`) and stores it, in case the lead goes offline.
 */
import type { MessageOf } from '../../messages/messages.ts'
import { REFETCH_MS } from '../../limits.ts'
import type { Copy, LeaseRow } from '../state.ts'
import { distinct, timerKey, type Transition } from '../transition.ts'
import { epochOf } from '../lease/mesh.ts'
import { CopyPhase } from '../gang-phases.ts'
import { keepsForUpdate } from '../update/outdated.ts'

/**
 * Accepts a Result that names this peer as a holder. If this peer is also the requester, the requester state machine
 * handles it instead.
 */
export function onResult(transition: Transition, row: LeaseRow, { from, body }: MessageOf<'result'>): void {
  const { self } = transition.options
  if (row.requester === self || row.commit?.driver === self) return
  if (from !== row.commit?.driver || !body.holders.includes(self))
    return transition.drop(from, body, 'not from the lead to a holder')
  // The files are written to this disk, so only one output per member is accepted.
  const peers = body.outputs.map(({ peer }) => peer)
  if (distinct(peers).length < peers.length || peers.some((peer) => epochOf(row.commit, peer) === undefined))
    return transition.drop(from, body, 'outputs that are not one of each member')
  const { lease, epoch, job, attempt, requester } = row
  const existing = transition.state.table.copies[lease]
  if (row.copied || existing?.phase === CopyPhase.kept)
    return transition.send(from, { type: 'resultAck', job, attempt })
  if (existing !== undefined) return
  const { retentionMs } = row.commit.terms
  const fields = { lease, epoch, job, attempt, driver: from, requester, retentionMs, wall: transition.at.wallMs }
  transition.record({ type: 'provider/copyAsked', ...fields, result: body })
  keepCopy(transition, lease)
}

/** Fetches the copy if it is not complete yet, and starts its timer. */
export function keepCopy(transition: Transition, lease: string): void {
  const copy = transition.state.table.copies[lease]
  if (copy === undefined) return
  const { job, attempt, driver, requester, result } = copy
  const { outputs, log } = result
  if (copy.phase === CopyPhase.fetching) {
    transition.effects.push({ type: 'keepOutputs', job, attempt, outputs, log, from: [driver], requester })
  }
  const remainingMs = copy.keptAt + copy.retentionMs - transition.at.wallMs
  transition.setTimer(
    timerKey('copy', lease),
    copy.phase === CopyPhase.fetching ? Math.min(REFETCH_MS, remainingMs) : remainingMs
  )
}

/** Called when all files of the copy are on this disk. */
export function onCopyKept(transition: Transition, copy: Copy): void {
  if (copy.phase !== CopyPhase.fetching) return
  const { lease, job, attempt, driver } = copy
  transition.record({ type: 'provider/copyKept', lease, epoch: 0 })
  transition.send(driver, { type: 'resultAck', job, attempt })
  keepCopy(transition, lease)
}

/** Removes the copy after its retention time, or else retries the download. */
export function onCopyTimer(transition: Transition, copy: Copy): void {
  const { lease, requester, keptAt, retentionMs } = copy
  if (transition.at.wallMs - keptAt < retentionMs) return keepCopy(transition, lease)
  if (!keepsForUpdate(transition, timerKey('copy', lease), requester, retentionMs)) dropCopy(transition, copy)
}

/** Drops the copy once the requester has acknowledged the result, directly or through the lead. */
export function onCopyAck(transition: Transition, copy: Copy, from: string): void {
  if (from === copy.requester || from === copy.driver) dropCopy(transition, copy)
}

function dropCopy(transition: Transition, copy: Copy): void {
  const { lease, job, attempt } = copy
  transition.record({ type: 'provider/copyDropped', lease, epoch: 0 })
  transition.effects.push({ type: 'clearTimer', key: timerKey('copy', lease) }, { type: 'dropOutputs', job, attempt })
}
