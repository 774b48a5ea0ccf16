/** Brings a change of the member list to every member that can be reached, and reports the others. */
import pMap from 'p-map'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { settleWithin } from '../../core/waiting.ts'
import type { SyncResult } from '../../network/members/exchange.ts'
import type { MemberGate } from '../../network/members/gate.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import type { MembersChanged } from './schema.ts'

const CONFIRM_WITHIN_MS = 8000
/** Leaves some of libp2p's dial slots to jobs. */
const MAX_DIALS = 64

export async function confirmChange(
  gate: MemberGate,
  p2p: Pick<P2p, 'self' | 'connect'>
): Promise<{ confirmed: number; unconfirmed: Array<Pick<MembersChanged['unconfirmed'][number], 'peer' | 'reason'>> }> {
  const others = [...gate.list.roll.members.values()].filter(({ peer }) => peer !== p2p.self)
  const results = new Map<PeerId, SyncResult>()
  const signal = AbortSignal.timeout(CONFIRM_WITHIN_MS)
  const sync = async (peer: PeerId): Promise<void> => void results.set(peer, await gate.sync(peer))
  const connected = others.map(async ({ peer }) => await sync(peer))
  const dial = async ({ peer }: { peer: PeerId }): Promise<void> => {
    if (signal.aborted) return
    await p2p.connect(peer, signal).catch(() => {})
    if (results.get(peer) !== 'confirmed') await sync(peer)
  }
  await settleWithin(CONFIRM_WITHIN_MS, Promise.all([...connected, pMap(others, dial, { concurrency: MAX_DIALS })]))
  const unconfirmed = others
    .filter(({ peer }) => results.get(peer) !== 'confirmed')
    .map(({ peer }) => ({ peer, reason: results.get(peer) === 'outdated' ? 'outdated' : 'unreachable' }) as const)
  return { confirmed: others.length - unconfirmed.length, unconfirmed }
}
