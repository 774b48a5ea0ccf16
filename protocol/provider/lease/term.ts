/** The term of a running lease, which its requester may raise (README, section 6.6). */
import type { MessageOf, TermLimit } from '../../messages/messages.ts'
import { hasNetworkTerm, maxTermOf, type ProviderSettings } from '../../provider-settings.ts'
import { apply } from '../apply.ts'
import { firstDelayedClaimMono } from '../bidding/backfill.ts'
import { isLive } from '../lease-phases.ts'
import type { DurableRecord } from '../record.ts'
import type { LeaseRow } from '../state.ts'
import { LONGEST_RUN_MS } from '../strangers-share.ts'
import { timerKey, type Transition } from '../transition.ts'
import { termOf } from '../units.ts'
import { queueOf } from '../waiting.ts'

type TermChange = Extract<DurableRecord, { type: 'provider/termChanged' }>

/** Sets the timer that ends a started lease. */
export function startTermTimer(transition: Transition, lease: string): void {
  const row = transition.row(lease)
  if (row?.startedMono === undefined) return
  const endMono = row.startedMono + termOf(row)
  transition.setTimer(timerKey('phase', lease), Math.max(1, endMono - transition.at.monoMs))
}

/** A shorter term is always accepted, since the requester uses it to undo a raise that another member has refused. */
export function onTermAsk(transition: Transition, row: LeaseRow, { from, body }: MessageOf<'termAsk'>): void {
  const { lease, job, attempt, epoch, termNumber = 0 } = row
  const { number, termMs } = body
  if (from !== row.requester || body.epoch !== epoch) return transition.drop(from, body, 'not of this lease')
  if (!isLive(row.phase) || row.grant.payment !== undefined)
    return transition.drop(from, body, 'the lease is paid, or not running')
  if (number < termNumber) return transition.drop(from, body, 'not the latest number')
  const answer = { type: 'termAnswer', job, attempt, epoch, number } as const
  if (number === termNumber) return transition.send(from, answer)
  const change: TermChange = { type: 'provider/termChanged', lease, epoch, number, termMs }
  const limit = termMs > termOf(row) ? exceededLimit(transition, row, change) : undefined
  if (limit !== undefined) return transition.send(from, { ...answer, limit })
  transition.record(change)
  startTermTimer(transition, lease)
  transition.emit('lease:term-changed', row, { termMs })
  transition.send(from, answer)
}

/** The tightest of the limits that the new term would exceed. */
function exceededLimit(transition: Transition, row: LeaseRow, change: TermChange): TermLimit | undefined {
  const { state, options, at } = transition
  const settings = state.live.settings as ProviderSettings
  const { leasesEndAt = Infinity } = settings
  const startedMono = row.startedMono ?? at.monoMs
  const changed = { state: apply(state, change), options, at }
  const limits: TermLimit[] = [
    {
      by: hasNetworkTerm(settings, row.requester) ? 'network' : 'max-term',
      longestMs: maxTermOf(settings, row.requester)
    },
    { by: 'hours', longestMs: leasesEndAt - at.wallMs + at.monoMs - startedMono },
    { by: 'reservation', longestMs: firstDelayedClaimMono(transition, changed, row.requester) - startedMono },
    { by: 'strangers-share', longestMs: row.lease in queueOf(transition).share.runs ? LONGEST_RUN_MS : Infinity }
  ]
  const [tightest] = limits
    .filter(({ longestMs }) => longestMs < change.termMs)
    .sort((a, b) => a.longestMs - b.longestMs)
  return tightest && { by: tightest.by, longestMs: Math.max(0, Math.floor(tightest.longestMs)) }
}
