/** A node's role in a pool: it is the pool, or one of its providers. */
import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { PoolAction, PoolView } from '../../../protocol/pool/types.ts'
import type { StrangersRefused } from '../../core/offering/confinement.ts'
import type { Isolation } from '../../machine/privileged/isolation.ts'
import type { Provider } from '../node.ts'

export interface RoleNode {
  /** `refreshPeople` reapplies the provider's settings after the role has changed them. */
  provider: Pick<Provider, 'view' | 'drain'> & { refreshPeople: () => void }
  close: () => Promise<void>
}

export interface PoolRole {
  /** Adjusts the settings that the node advertises. */
  settings: (base: ProviderSettings) => ProviderSettings
  /** Why the node must not accept jobs. */
  readonly notOffered?: string | undefined
  /** The isolation of the pool's providers. */
  readonly isolation?: Isolation
  /** Set if the pool's providers refuse strangers, so that it would start them in vain. */
  readonly strangersRefused?: StrangersRefused | undefined
  /** Pool details that the node includes in its check-in with its owner. */
  readonly about: { pool?: PoolView; poolOf?: PeerId }
  readonly warnings?: string[]
  /** Performs an action of the pool's state machine. Only a pool has it. */
  act?: (action: PoolAction) => void
  start: (node: RoleNode) => void
  /** Called during a graceful shutdown, while the node is still connected. */
  release?: () => Promise<void>
  stop: () => Promise<void>
}
