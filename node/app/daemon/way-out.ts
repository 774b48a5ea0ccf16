/** Keeps a provider on a compute node connected to its login node's relay, and stops it if no job can reach it. */
import { multiaddr } from '@multiformats/multiaddr'
import { pause } from '../../core/waiting.ts'
import type { NodeStatus, SwarmNode } from '../../jobs/node.ts'
import { RelayLink } from '../../network/login-relay/link.ts'
import { addressKind } from '../../network/p2p/addresses.ts'
import { type CliError, internalError } from '../command/errors.ts'
import { type Sink, warn } from '../terminal/output.ts'

const POLL_MS = 3000
const JOIN_TIMEOUT_MS = 60_000
/** How long a joined provider may be unreachable. Long enough to restart the relay or the owner's node. */
const UNREACHABLE_TIMEOUT_MS = 180_000

export class LoginRelayWatcher {
  readonly #link: RelayLink
  readonly #err: Sink

  constructor(file: string, err: Sink) {
    this.#link = new RelayLink(file, process.env)
    this.#err = err
  }

  async refresh(): Promise<void> {
    const relay = await this.#link.refresh()
    if (relay !== undefined) this.#err.line(`connecting through the relay on ${relay.host}, port ${relay.port}`)
  }

  /**
   * Resolves with an error once the provider has been unreachable for so long that the allocation should be released.
   * Rejects when the node stops.
   */
  async watch(node: Pick<SwarmNode, 'status' | 'peers'>, signal: AbortSignal): Promise<CliError> {
    let lastUsableAt = performance.now()
    let hasWarned = false
    for (;;) {
      await pause(POLL_MS, signal)
      await this.refresh()
      const status = await node.status(Infinity)
      const { owner, provider, reach } = status
      const isReachable = reach.isPublic || reach.relays.length > 0
      const isOwnerConnected = node.peers().some(({ peer, connected }) => connected && peer === owner?.peer)
      if (!hasWarned && !isReachable && !this.#link.isUsed && hasFailedInternetDials(status)) {
        hasWarned = true
        warn(this.#err, `jobs from outside the cluster cannot reach this provider; ${await this.#link.advice()}`)
      }
      if (owner === undefined || provider.leases.length > 0 || (owner.hasJoined && (isOwnerConnected || isReachable)))
        lastUsableAt = performance.now()
      else if (performance.now() - lastUsableAt > (owner.hasJoined ? UNREACHABLE_TIMEOUT_MS : JOIN_TIMEOUT_MS))
        return isOwnerConnected
          ? internalError(
              'ERR_NOT_ADMITTED',
              "the owner's node does not admit this provider",
              status.warnings.join('; ')
            )
          : internalError('ERR_NO_WAY_OUT', "this provider cannot reach its owner's node", await this.#link.advice())
    }
  }
}

function hasFailedInternetDials({ joinFailures }: NodeStatus): boolean {
  return joinFailures.some(({ address }) => ['public', 'name'].includes(addressKind(multiaddr(address))))
}
