/**
 * Connections to services that are shared by invitation: from this node to another node's service, and from invited
 * nodes to this node's services.
 */
import type { Duplex } from 'node:stream'
import type { Sign, Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import { join } from '../../files/transfer/bridge.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import { type Invitation, InvitationError, KEY_PREFIX, openInvitation, sealInvitation } from './invitation.ts'

/** Authorizes a node by its key. Returns the handler for its connection, or undefined if access is denied. */
export type AuthorizeConnection = (key: string, from: PeerId) => Promise<((connection: Duplex) => void) | undefined>

/** A node that wants to use a service of a deputy. */
export interface DeputyGuest {
  /** Whose deputy it is. */
  user: PeerId
  /** The end of the inviting deputy's peer ID. */
  deputy: string
  key: string
  from: PeerId
}

/** Connects a guest to a deputy on this machine. @throws TransferError, with `refused` only if the deputy says so */
export type ForwardGuest = (guest: DeputyGuest) => Promise<Duplex>

/** A guest presents `via/USER/DEPUTY/KEY` to a deputy's host. */
const VIA_KEY = /^via\/(?<user>\w+)\/(?<deputy>\w+)\/(?<key>[\w-]+)$/
/** Enough to tell one user's deputies apart. A whole peer ID does not fit into a request's key. */
const DEPUTY_ID_CHARS = 16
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
  readonly #admitted = new Map<Duplex, PeerId>()
  #authorize: AuthorizeConnection | undefined
  #forward: ForwardGuest | undefined

  constructor(options: ServiceInvitationsOptions) {
    this.#options = options
  }

  /** Creates an invitation to this node. */
  invite(details: Pick<Invitation, 'key' | 'service' | 'expiresAt' | 'via'>): string {
    const { network, p2p, sign } = this.#options
    const addrs = details.via === undefined ? this.addrs() : []
    return sealInvitation({ ...details, network, peer: p2p.self, addrs }, sign)
  }

  /** Where guests can dial this node. */
  addrs(): string[] {
    return this.#options.p2p.addrs('invitation').slice(0, MAX_ADDRS)
  }

  /** Parses and verifies an invitation. @throws InvitationError */
  read(text: string): Invitation {
    const { network, verify, p2p } = this.#options
    const invitation = openInvitation(text, network, verify)
    if (invitation.peer !== p2p.self) return invitation
    throw new InvitationError('this invitation was created by this node: use it on another node')
  }

  /** Connects to the services of the inviting node. @throws InvitationError */
  async connect(invitation: Invitation, signal: AbortSignal): Promise<Duplex> {
    const { p2p, client } = this.#options
    const { via, service } = invitation
    const { peer, addrs } = via ?? invitation
    const deputy = invitation.peer.slice(-DEPUTY_ID_CHARS)
    const key = via === undefined ? invitation.key : `via/${via.user}/${deputy}/${invitation.key}`
    try {
      // The host's owner can be a guest too.
      if (via?.peer === p2p.self)
        return await this.#openDeputy({ user: via.user, deputy, key: invitation.key, from: peer })
      p2p.learn(peer, addrs)
      return await client.service(peer, key, AbortSignal.any([signal, AbortSignal.timeout(CONNECT_TIMEOUT_MS)]))
    } catch (cause) {
      signal.throwIfAborted()
      throw new InvitationError(`no connection to the node that serves ${service}: ${reasonOf(cause)}`, { cause })
    }
  }

  /** Sets the authorization callback. Until then, guests are told that this node is starting. */
  onConnection(admit: AuthorizeConnection): void {
    this.#authorize = admit
  }

  /** Sets the way to the deputies that this node hosts. */
  onDeputyGuest(forward: ForwardGuest): void {
    this.#forward = forward
  }

  /**
   * Authorizes an incoming connection, and returns its handler.
   * @param deputy as in `DeputyGuest`. A later deputy of the same user cannot tell whether a key is valid
   * @throws TransferError. A guest takes `refused` as final, and turns to a standby after any other code.
   */
  async admit(key: string, from: PeerId, deputy = ''): Promise<(connection: Duplex) => void> {
    if (!this.#options.p2p.self.endsWith(deputy))
      throw new TransferError(TransferErrorCode.gone, 'that deputy was removed')
    const handler = await this.#handlerFor(key, from)
    if (handler === undefined) throw new TransferError(TransferErrorCode.refused, 'this invitation is not valid')
    return (connection) => {
      this.#admitted.set(connection, from)
      handler(connection.once('close', () => this.#admitted.delete(connection)))
    }
  }

  /** Call it when bans change, since a guest can keep a connection open for days. */
  dropBanned(): void {
    for (const [connection, peer] of this.#admitted) if (this.#options.isBanned(peer)) connection.destroy()
  }

  async #handlerFor(key: string, from: PeerId): ReturnType<AuthorizeConnection> {
    const guest = VIA_KEY.exec(key)?.groups as Omit<DeputyGuest, 'from'> | undefined
    if (guest !== undefined) {
      const deputy = await this.#openDeputy({ ...guest, from })
      return (connection) => void join(connection, deputy)
    }
    if (this.#options.isBanned(from)) return undefined
    if (this.#authorize === undefined && key.startsWith(KEY_PREFIX)) throw starting()
    return await this.#authorize?.(key, from)
  }

  async #openDeputy(guest: DeputyGuest): Promise<Duplex> {
    if (this.#forward === undefined) throw starting()
    // The host's ban says nothing about the invitation, so the guest may still use a standby.
    if (this.#options.isBanned(guest.from))
      throw new TransferError(TransferErrorCode.gone, "the owner of the service's host does not admit this node")
    return await this.#forward(guest)
  }
}

function starting(): TransferError {
  return new TransferError(TransferErrorCode.gone, 'it is still starting')
}

function reasonOf(error: unknown): string {
  if (error instanceof TransferError) {
    if (error.code === TransferErrorCode.refused)
      return 'the invitation is no longer valid, or another node is using it; ask for a new one'
    if (error.code === TransferErrorCode.busy) return 'it accepts no more connections from this node'
  }
  return error instanceof Error ? error.message : String(error)
}
