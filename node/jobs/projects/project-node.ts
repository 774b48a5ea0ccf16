/**
 * The protocol for project keys. A project's ephemeral nodes, such as CI runners, present a pass to the owner's
 * friends: a signature that proves that they hold the key. The friends then accept these nodes as guests, and run their
 * jobs within the project's limits. The owner's node notifies those friends when a key is revoked.
 */
import type { Sign, Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Refusal } from '../../../protocol/network/members/access.ts'
import { END_OF_TIME } from '../../../protocol/network/members/records.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { takesUnits } from '../../../protocol/provider/lease-phases.ts'
import { type ProjectKey, PROJECT_REJECTED_WARNING, writeProjectKey } from '../../core/config/project-key.ts'
import type { Clock } from '../../core/clock.ts'
import type { LogEvent } from '../../core/events/events.ts'
import { heldMsOf } from '../receipts/held-time.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { keyOfSeed } from '../../network/members/keys.ts'
import type { Tickets } from '../../network/members/tickets.ts'
import { createIdentity } from '../../network/p2p/identity.ts'
import { withoutPeer } from '../../network/p2p/addresses.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import { type Notice, Outbox } from '../peer-requests/outbox.ts'
import { PeopleError, PeopleErrorCode } from '../people/errors.ts'
import type { Machine, People } from '../people/people.ts'
import { MAX_ADDRS, MAX_MACHINES, passOf, readGrant, signGrant, verifyPass } from './grant.ts'
import type { Guests } from './guests.ts'
import type { OwnProject, OwnProjects } from './own-projects.ts'
import {
  CHECK_INTERVAL_MS,
  isPassDue,
  type PassResponse,
  type ProjectRequest,
  type Revocation,
  sendRequest
} from './request.ts'

/** Why a managed network does not let a project's node connect at all. */
const TICKET_REFUSALS: Partial<Record<Refusal, string>> = {
  revoked: 'the project owner has revoked the project key',
  expired: 'the project key has expired',
  'issuer-removed': 'the machine that created the project key was removed from the network'
}

export interface ProjectNodeOptions {
  network: string
  /** The private network's secret. */
  secret?: Uint8Array | undefined
  managed: Tickets
  /** The project key that this node uses, if any. A deputy presents its key with `DeputyPass` instead. */
  key?: ProjectKey | undefined
  /** The project keys that this node's owner has created. */
  own: OwnProjects
  guests: Guests
  people: Pick<People, 'view'>
  p2p: Pick<P2p, 'self' | 'addrs' | 'learn'>
  client: Pick<TransferClient, 'service'>
  sign: Sign
  verify: Verify
  clock: Clock
  stateOf: () => PeerState
  /** Called when the set of nodes that may run jobs here changes. */
  onChange: () => void
  /** Ends the jobs of these nodes that run here. */
  endJobs: (requesters: PeerId[]) => void
  /** For tests: receives the periodic check, which then runs only when called. */
  takeCheck?: ((check: () => Promise<void>) => void) | undefined
}

export class ProjectNode {
  readonly #options: ProjectNodeOptions
  readonly #passResponses = new Map<PeerId, PassResponse>()
  readonly #outbox = new Outbox(() => this.#revocations())
  #timer: NodeJS.Timeout | undefined

  constructor(options: ProjectNodeOptions) {
    this.#options = options
  }

  /** The projects of this node's owner whose keys can be used. */
  get view(): OwnProject[] {
    return this.#options.own.view
  }

  /** The machines of this node's project key. Offline ones count too, so that a job can wait for them. */
  get machines(): Array<{ peer: PeerId; name: string }> {
    return [...this.#passResponses.keys()].map((peer) => ({ peer, name: `…${peer.slice(-8)}` }))
  }

  /** Warnings for the user if no machine accepts this node's project key. */
  get warnings(): string[] {
    const { key, managed } = this.#options
    const refusal = managed.refusal && TICKET_REFUSALS[managed.refusal]
    const isAccepted = [...this.#passResponses.values()].some(({ why }) => why === undefined)
    if (key === undefined || (refusal === undefined && isAccepted)) return []
    const reasons = [...new Set([...this.#passResponses.values()].map(({ why = '' }) => refusal ?? why))]
    return [`${PROJECT_REJECTED_WARNING} ${readGrant(key.grant)?.name ?? ''}: ${reasons.join('; ')}`]
  }

  /** Presents this node's pass to all machines of its project, and starts the periodic check. */
  async start(): Promise<void> {
    await this.#presentPass()
    this.#outbox.start()
    const { takeCheck } = this.#options
    if (takeCheck !== undefined) return takeCheck(async () => await this.#periodicCheck())
    this.#timer = setInterval(() => void this.#periodicCheck().catch(() => {}), CHECK_INTERVAL_MS).unref()
  }

  stop(): void {
    clearInterval(this.#timer)
    this.#outbox.stop()
  }

  /**
   * Creates a project, whose key lets ephemeral nodes use the machines of this node's owner and their friends.
   * @returns the key
   * @throws PeopleError, MembersError
   */
  add({ name, unitMs, endsAt }: Pick<OwnProject, 'name' | 'unitMs' | 'endsAt'>): string {
    const { network, own, people, p2p, sign, clock, stateOf } = this.#options
    const friends = people.view.friends.flatMap((friend) => friend.machines)
    const self = { peer: p2p.self, addrs: p2p.addrs('invitation').map(withoutPeer) }
    const bootstrapNodes: Machine[] = [self, ...friends]
      .slice(0, MAX_MACHINES)
      .map(({ peer, addrs }) => ({ peer, addrs: addrs.slice(0, MAX_ADDRS) }))
    const isOffered = stateOf().provider.live.settings?.offering === true
    const machines = bootstrapNodes.filter(({ peer }) => isOffered || peer !== p2p.self)
    if (friends.length === 0)
      throw new PeopleError(
        PeopleErrorCode.unknown,
        'you have no friends yet whose machines it could use: swarm invite NAME'
      )
    const seed = crypto.getRandomValues(new Uint8Array(32))
    const id = createIdentity(seed).peer
    const peers = machines.map(({ peer }) => peer)
    const signedGrant = signGrant({ id, owner: p2p.self, name, network, machines: peers, unitMs, endsAt }, sign)
    const secret = this.#networkAccess(id, seed, endsAt)
    own.add({ id, name, unitMs, endsAt, machines, createdAt: clock.wallMs() })
    return writeProjectKey({
      seed: Buffer.from(seed).toString('base64url'),
      ...signedGrant,
      network,
      machines: bootstrapNodes,
      secret
    })
  }

  /** An upgraded network still has its secret, which is never handed out again. */
  #networkAccess(project: PeerId, seed: Uint8Array, endsAt: number): ProjectKey['secret'] {
    const { secret, managed } = this.#options
    if (managed.id === undefined) return secret && Buffer.from(secret).toString('base64url')
    const key = keyOfSeed(seed).peer
    const ticket = managed.issueTicket({ label: project, key, role: 'runner', endsAt: Math.min(endsAt, END_OF_TIME) })
    return { id: managed.id, ticket: Buffer.from(ticket).toString('base64url') }
  }

  /**
   * Revokes a project's key.
   * @returns the project, and in `untold` the machines that have not been notified yet
   * @throws PeopleError
   */
  async remove(name: string): Promise<{ project: OwnProject; untold: PeerId[] }> {
    const project = this.#options.own.withdraw(name)
    await this.#outbox.flush()
    this.#options.managed.revokeTickets(project.id)
    return { project, untold: this.#options.own.withdrawn.find(({ id }) => id === project.id)?.untold ?? [] }
  }

  /** Tells a machine, which may be this one. @returns the reason for a refusal or failure */
  async sendRevocation(machine: Machine, revocation: Revocation): Promise<string | undefined> {
    if (machine.peer === this.#options.p2p.self) return this.handleRequest(revocation, machine.peer).why
    return await sendRequest(this.#options, machine, revocation)
  }

  /** Handles a node that presents a pass or revokes a key. `why` is the reason for a refusal. */
  handleRequest(request: ProjectRequest, from: PeerId): { why?: string } {
    const { guests, verify, onChange } = this.#options
    if ('withdraw' in request) {
      const { withdraw, endsAt } = request
      // Strangers could fill the disk with revocations.
      if (!guests.mayWithdraw(withdraw, from)) return { why: 'you are not a friend of this machine' }
      const peers = guests.withdraw(withdraw, from, endsAt)
      onChange()
      this.#endGuestJobs(peers)
      return {}
    }
    const verifiedGrant = verifyPass(request, from, verify)
    if (verifiedGrant === undefined) return { why: 'the project key is damaged' }
    const why = guests.admit(verifiedGrant, from)
    // A revoked deputy is recorded too, so that it is refused even where everyone is allowed.
    if (why === undefined || guests.userOf(from) !== undefined) onChange()
    return why === undefined ? {} : { why }
  }

  /** Counts the GPU time that projects' nodes use here. */
  onEvent({ event, job, attempt }: LogEvent): void {
    const { guests, stateOf, onChange } = this.#options
    if (event !== 'lease:ended') return
    const row = stateOf().provider.table.leases[`${job}/${attempt}`]
    const receipt = row?.end?.receipt?.body
    if (row === undefined || receipt === undefined || guests.projectOf(row.requester) === undefined) return
    const { length } = row.grant.units
    // Count elapsed time, not billed time: someone with a stolen key could avoid most charges by not signing, while
    // still occupying the GPUs.
    guests.recordUsage(row.requester, length * heldMsOf({ ...receipt, ranMs: Math.round(receipt.unitMs / length) }))
    onChange()
  }

  async #periodicCheck(): Promise<void> {
    const { guests, stateOf, clock } = this.#options
    const running = Object.values(stateOf().provider.table.leases)
      .filter(({ phase }) => takesUnits(phase))
      .map((row) => ({
        peer: row.requester,
        unitMs: (clock.monoMs() - (row.startedMono ?? row.heldMono)) * row.grant.units.length
      }))
    this.#endGuestJobs(guests.overLimit(running))
    await this.#presentPass()
  }

  /** Ends the jobs of deputies, and of those nodes whose only access here is through a project. */
  #endGuestJobs(peers: readonly PeerId[]): void {
    const { stateOf, endJobs, managed, guests } = this.#options
    const { allow = [] } = stateOf().provider.live.settings ?? {}
    const hasOwnAccess = (peer: PeerId): boolean =>
      guests.userOf(peer) === undefined && !managed.isNonMember(peer) && (allow.includes('*') || allow.includes(peer))
    const requesters = peers.filter((peer) => !hasOwnAccess(peer))
    if (requesters.length > 0) endJobs(requesters)
  }

  async #presentPass(): Promise<void> {
    const { key, p2p, clock } = this.#options
    const grant = key && readGrant(key.grant)
    const pass = key && passOf(key, p2p.self)
    if (key === undefined || grant === undefined || pass === undefined) return
    const isDue = ({ peer }: Machine): boolean =>
      grant.machines.includes(peer) && isPassDue(this.#passResponses.get(peer), clock.monoMs())
    await Promise.all(
      key.machines.filter(isDue).map(async (machine) => {
        const why = await sendRequest(this.#options, machine, pass)
        this.#passResponses.set(machine.peer, { at: clock.monoMs(), ...(why === undefined ? {} : { why }) })
      })
    )
  }

  #revocations(): Notice[] {
    const { own } = this.#options
    return own.withdrawn.flatMap(({ id, endsAt, machines, untold = [] }) =>
      machines
        .filter(({ peer }) => untold.includes(peer))
        .map((machine) => ({
          id: `${id} ${machine.peer}`,
          send: async () => {
            const why = await this.sendRevocation(machine, { withdraw: id, endsAt })
            if (why === undefined) own.markNotified(id, machine.peer)
          }
        }))
    )
  }
}
