/** A provider admits, bans, prices and queues a deputy as its user. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import type { Deputy } from './guests.ts'

export interface DeputyAccessOptions {
  self: PeerId
  deputies: readonly Deputy[]
  /** Set if a job here has the owner's rights. A deputy's host holds its key, and must not get these. */
  isOwnerOnly: boolean
}

/** Adds each deputy to the lists that have its user. They concern only jobs, and give no say over the machine. */
export function withDeputies(
  settings: ProviderSettings,
  { self, deputies, isOwnerOnly }: DeputyAccessOptions
): ProviderSettings {
  if (deputies.length === 0) return settings
  const { allow, friends = [], owners = [], banned = [] } = settings
  const deputiesOf = (users: readonly PeerId[]): PeerId[] =>
    deputies.flatMap(({ peer, user }) => (users.includes(user) ? peer : []))
  const refused = deputies.flatMap(({ peer, isRevoked }) => (isRevoked || isOwnerOnly ? peer : []))
  return {
    ...settings,
    allow: [...allow, ...deputiesOf([self, ...allow])],
    friends: [...friends, ...deputiesOf(friends)],
    owners: [...owners, ...deputiesOf(owners)],
    banned: [...banned, ...deputiesOf(banned), ...refused],
    deputyUsers: Object.fromEntries(deputies.map(({ peer, user }) => [peer, user]))
  }
}
