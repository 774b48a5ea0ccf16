/**
 * The rule that a node never serves strangers as root, unless its owner has turned confinement off. `swarm start`
 * confines a node that it applies to. If such a node runs unconfined anyway, it refuses strangers.
 */
import { EVERYBODY } from './allowed.ts'
import type { SandboxSetting } from './sandbox.ts'

export interface Exposure {
  confine: boolean | undefined
  offer: boolean
  sandbox: SandboxSetting
  allow: readonly string[]
  /** False for a confined node. */
  hasRoot: boolean
  /** Only peers that a member has invited can connect to a private network, so it has no strangers. */
  isPrivate: boolean
}

export function needsConfinement({ confine, offer, sandbox, allow, hasRoot, isPrivate }: Exposure): boolean {
  // The other sandboxes never serve strangers.
  const hasFullSandbox = sandbox === 'full' || sandbox === 'auto'
  const servesStrangers = offer && hasFullSandbox && allow.includes(EVERYBODY) && !isPrivate
  return servesStrangers && hasRoot && confine !== false
}

/** Why a node refuses strangers although `allow` includes them, and what changes that. */
export interface StrangersRefused {
  code: 'needs-restart' | 'cannot-confine'
  reason: string
}

/** @param problem why the start could not confine the node. Undefined if it had no reason to try. */
export function strangersRefused(problem: string | undefined): StrangersRefused {
  const refusal = 'strangers are refused, because this node runs as root'
  const optOut = 'to serve them as root, run `sudo swarm config set confine false` before the restart'
  return problem === undefined
    ? { code: 'needs-restart', reason: `${refusal}; restart it, which confines it; ${optOut}` }
    : {
        code: 'cannot-confine',
        reason: `${refusal} and cannot be confined (${problem}); correct that and restart it; ${optOut}`
      }
}
