/** Lets the layers above `jobs/` run sandboxes of their own on this machine. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Config } from '../../core/config/index.ts'
import type { Privileged } from '../../machine/privileged/verbs.ts'
import type { P2p } from '../../network/p2p/p2p.ts'

export interface Facilities {
  /** `swarm provider set` changes it in place. */
  config: Readonly<Config>
  /** The latest probe of this machine. `isSwept` says whether the sandboxes of earlier runs are gone. */
  host: () => { privileged: Privileged | undefined; isSwept?: boolean }
  p2p: Pick<P2p, 'self' | 'dial' | 'addrs' | 'outdated'>
  isOwnOrFriend: (peer: PeerId) => boolean
  /** Whether a peer uses somebody's project key here. */
  isGuest: (peer: PeerId) => boolean
}
