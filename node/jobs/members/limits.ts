/** A managed network's limits, as users see them and as this node's provider applies them. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Limits, Roll } from '../../../protocol/network/members/roll.ts'
import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import { userOf } from '../../../protocol/provider/bidding/fair-share.ts'
import type { LimitsView } from './schema.ts'

export function limitsView({ gpus, exceptions, maxTimeMs }: Limits): Omit<LimitsView, 'mayBeOutdated'> {
  const named = [...exceptions].map(([name, limit]) => ({ name, gpus: limit }))
  return { gpus, maxTimeMs, exceptions: named.sort((a, b) => a.name.localeCompare(b.name)) }
}

export interface LimitedProvider {
  self: PeerId
  settings: ProviderSettings
  /** Whether its owner has set `--max-term`. */
  hasOwnMaxTerm: boolean
}

export function withLimits(
  roll: Roll | undefined,
  { self, settings, hasOwnMaxTerm }: LimitedProvider
): ProviderSettings {
  if (roll === undefined) return settings
  const { gpus, exceptions, maxTimeMs } = roll.limits
  const { owners = [], memberNames = {}, deputyUsers = {} } = settings
  const userAt = (peer: PeerId): string => userOf({ settings }, peer)
  const ownNodes = Object.keys({ ...memberNames, ...deputyUsers }).filter((peer) => userAt(peer) === userAt(self))
  const gpusByUser = [...exceptions].flatMap(([name, limit]) =>
    roll.machinesOf(name).map(({ peer }) => [userAt(peer), limit] as const)
  )
  const limitsTime = maxTimeMs !== 'none' && !hasOwnMaxTerm
  return {
    ...settings,
    ...(limitsTime && { maxTermMs: maxTimeMs }),
    limits: {
      ...(gpus !== 'none' && { gpus }),
      gpusByUser: Object.fromEntries(gpusByUser),
      ...(limitsTime && { ownersMaxTermMs: Math.max(settings.maxTermMs, maxTimeMs) }),
      exempt: [...new Set([self, ...owners, ...ownNodes])]
    }
  }
}
