/** A node's part in a pool: it is the pool, or one of its providers. */
import type { Duplex } from 'node:stream'
import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { PoolAction, PoolView } from '../../../protocol/pool/types.ts'
import type { Isolation } from '../../machine/privileged/isolation.ts'
import type { Provider } from '../node.ts'

export interface RoleNode {
  provider: Pick<Provider, 'view' | 'drain'> & { refreshPeople: () => void }
  close: () => Promise<void>
}

export interface PoolRole {
  /** What it changes of the node's offer. */
  settings: (own: ProviderSettings) => ProviderSettings
  /** Why the node must not accept jobs. */
  readonly notOffered?: string | undefined
  /** That of a pool's providers. */
  readonly isolation?: Isolation
  /** For the check-in with the owner. */
  readonly about: { pool?: PoolView; poolOf?: PeerId }
  readonly warnings?: string[]
  /** Takes a connection of the other side. Undefined if it comes for something else. */
  admit: (key: string, from: PeerId) => ((connection: Duplex) => void) | undefined
  act?: (action: PoolAction) => void
  start: (node: RoleNode) => void
  /** Called at an orderly stop, while the node is still connected. */
  release?: () => Promise<void>
  stop: () => Promise<void>
}
