/** The `sandbox` setting: the owner's consent to run jobs with weaker isolation than root and WireGuard provide. */
import type { Guarantee } from '../../../protocol/fit/isolation.ts'
import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import type { Versions } from '../../../protocol/messages/messages.ts'
import {
  FULL_ISOLATION,
  type Isolation,
  levelHas,
  LEVELS,
  ROOTLESS_LEVELS
} from '../../machine/privileged/isolation.ts'
import { EVERYBODY } from './allowed.ts'

export const SANDBOX_SETTINGS = ['full', 'auto', ...ROOTLESS_LEVELS] as const
export type SandboxSetting = (typeof SANDBOX_SETTINGS)[number]

/** What an owner agrees to with any setting but `full`. */
export const CONSENT = [
  'Only you and your friends can run jobs without the full sandbox.',
  "Those jobs may reach the internet, your local network, cloud metadata and this machine's ports and sockets.",
  'Through a service such as tmux, systemd or Jupyter, a job may run any command as you and read all your files.'
]

/** A short form of `CONSENT`, for hints that suggest the flag. */
export const CONSENT_HINT =
  "your own and friends' jobs may then reach the local network, and at worst run any command as you"

/** The widest group of users for whom a sandbox is safe, regardless of `allow`. */
export function sandboxAudience(isolation: Isolation = FULL_ISOLATION): 'anyone' | 'friends' | 'owner' {
  if (isolation.sandbox === 'full') return 'anyone'
  return isolation.hasOwnUser || isolation.hidesFiles ? 'friends' : 'owner'
}

/** Restricts the owner's allowlist to the peers for whom the sandbox is safe. It never widens access. */
export function narrowAudience(
  { allow, friends = [] }: Pick<ProviderSettings, 'allow' | 'friends'>,
  isolation: Isolation | undefined,
  trusted: { owners: readonly string[]; friends: readonly string[] }
): { allow: string[]; friends: string[] } {
  const audience = sandboxAudience(isolation)
  if (audience === 'anyone') return { allow, friends }
  const eligiblePeers = new Set([...trusted.owners, ...(audience === 'friends' ? trusted.friends : [])])
  return {
    allow: [...eligiblePeers].filter((peer) => allow.includes(EVERYBODY) || allow.includes(peer)),
    friends: friends.filter((peer) => eligiblePeers.has(peer))
  }
}

/**
 * The sandbox fields of this provider's adverts and bids: the sandbox level, and in `lacks` the guarantees that it does
 * not provide. Empty for the full sandbox with WireGuard. A level with the `copies` ability has no mount namespace, so
 * the directories of a job are at other paths.
 */
export function advertisedSandbox(isolation: Isolation = FULL_ISOLATION): Pick<Versions, 'sandbox' | 'lacks'> {
  const { sandbox, network } = isolation
  if (sandbox === 'full' && network === 'wireguard') return {}
  const guarantees: Record<Guarantee | 'wireguard', boolean> = {
    network: isolation.hasOwnNetwork,
    memory: isolation.limitsMemory,
    paths: !levelHas(sandbox, 'copies'),
    user: isolation.hasOwnUser,
    files: isolation.hidesFiles,
    wireguard: network === 'wireguard'
  }
  return {
    sandbox,
    lacks: Object.entries(guarantees)
      .flatMap(([guarantee, isProvided]) => (isProvided ? [] : guarantee))
      .join()
  }
}

/** `process (separate user, Landlock); network: streams` */
export function isolationText({ sandbox, network, hasOwnUser, hidesFiles }: Isolation): string {
  const mechanisms = `${hasOwnUser ? 'separate' : 'your'} user, ${hidesFiles ? '' : 'no '}Landlock`
  const name = LEVELS[sandbox].title + (levelHas(sandbox, 'copies') ? ` (${mechanisms})` : '')
  return `${name}; network: ${network === 'wireguard' ? 'WireGuard' : 'streams'}`
}
