/**
 * Connections to services that are shared by invitation: from this node to another node's service, and from invited
 * nodes to this node's services.
 */
import type { Duplex } from 'node:stream'
import type { Sign, Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import { type Invitation, InvitationError, openInvitation, sealInvitation } from './invitation.ts'

/** Authorizes a node by its key. Returns the handler for its connection, or undefined if access is denied. */
export type AuthorizeConnection = (key: string, from: PeerId) => Promise<((connection: Duplex) => void) | undefined>

/** The maximum number of addresses in an invitation. More would make it longer for little benefit. */
const MAX_ADDRS = 6
const CONNECT_TIMEOUT_MS = 20_000

export interface ServiceInvitationsOptions {
  network: string
  p2p: Pick<P2p, 'self' | 'addrs' | 'learn'>
  client: Pick<TransferClient, 'service'>
  /** Whether this machine's owner has banned a peer. A ban overrides any key. */
  isBanned: (peer: PeerId) => boolean
  sign: Sign
  verify: Verify
}

/**
 * Creates and reads service invitations, and opens and authorizes their connections. Exposed as `SwarmNode.invited`.
 */
export class ServiceInvitations {
  readonly #options: ServiceInvitationsOptions
  #authorize: AuthorizeConnection = async () => undefined

  constructor(options: ServiceInvitationsOptions) {
    this.#options = options
  }

  /** Creates an invitation to this node. */
  invite(details: Pick<Invitation, 'key' | 'service' | 'expiresAt'>): string {
    const { network, p2p, sign } = this.#options
    return sealInvitation(
      { ...details, network, peer: p2p.self, addrs: p2p.addrs('invitation').slice(0, MAX_ADDRS) },
      sign
    )
  }

  /** Parses and verifies an invitation. @throws InvitationError */
  read(text: string): Invitation {
    const { network, verify, p2p } = this.#options
    const invitation = openInvitation(text, network, verify)
    if (invitation.peer !== p2p.self) return invitation
    throw new InvitationError('this invitation was created by this node: use it on another node')
  }

  /** Connects to the services of the inviting node. @throws InvitationError */
  async connect({ peer, addrs, key, service }: Invitation, signal: AbortSignal): Promise<Duplex> {
    const { p2p, client } = this.#options
    p2p.learn(peer, addrs)
    try {
      return await client.service(peer, key, AbortSignal.any([signal, AbortSignal.timeout(CONNECT_TIMEOUT_MS)]))
    } catch (cause) {
      signal.throwIfAborted()
      throw new InvitationError(`no connection to the node that serves ${service}: ${reasonOf(cause)}`, { cause })
    }
  }

  /** Sets the authorization callback. Until then, all connections are refused. */
  onConnection(admit: AuthorizeConnection): void {
    this.#authorize = admit
  }

  /**
   * Authorizes an incoming connection, and returns its handler.
   * @throws TransferError with the code `refused`
   */
  async admit(key: string, from: PeerId): Promise<(connection: Duplex) => void> {
    const handler = this.#options.isBanned(from) ? undefined : await this.#authorize(key, from)
    if (handler === undefined) throw new TransferError(TransferErrorCode.refused, 'this invitation is not valid')
    return handler
  }
}

function reasonOf(error: unknown): string {
  if (error instanceof TransferError) {
    if (error.code === TransferErrorCode.refused)
      return 'the invitation is no longer valid, or another node is using it; ask for a new one'
    if (error.code === TransferErrorCode.busy) return 'it accepts no more connections from this node'
  }
  return error instanceof Error ? error.message : String(error)
}
