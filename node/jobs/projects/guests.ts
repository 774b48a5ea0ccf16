/**
 * Tracks the friends' projects whose jobs run on this machine: their guests, which are the ephemeral nodes that use a
 * project key, and the GPU time that they have used. It is persisted, so that a restart does not reset the limits.
 */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Grant } from './grant.ts'
import { writeState, readState } from '../../core/state/state-files.ts'

/**
 * How long a guest stays authorized. Nodes present their pass (a signature by the project key) again every few minutes,
 * so one that is absent for a day will not return.
 */
export const GUEST_TTL_MS = 24 * 3_600_000
const MAX_PROJECTS = 1000
/**
 * The limit of guests per project and day. More are refused, because evicting the oldest would leave their usage
 * uncounted.
 */
const MAX_PEERS = 1000

interface Project extends Pick<Grant, 'id' | 'owner' | 'name' | 'unitMs' | 'endsAt' | 'isDeputy'> {
  isWithdrawn: boolean
  usedMs: number
  /** The expiry time of each guest, by peer ID. */
  peers: Record<PeerId, number>
}

export interface Deputy {
  peer: PeerId
  /** The machine that issued its mandate. */
  user: PeerId
  isRevoked: boolean
}

export interface GuestsOptions {
  file: string
  self: PeerId
  network: string
  /** Whether the owner of a project may use this machine. */
  isFriend: (owner: PeerId) => boolean
  /** Whether this machine treats a peer differently from a stranger, and so must recognize her deputy. */
  isKnown: (owner: PeerId) => boolean
  /** Wall clock, ms. */
  now: () => number
}

export class Guests {
  readonly #options: GuestsOptions
  #projects: Project[]

  constructor(options: GuestsOptions) {
    this.#options = options
    this.#projects = readState<{ projects: Project[] }>(options.file, 'guests.json')?.projects ?? []
  }

  /** Nodes whose jobs may run here because of a project's grant. A deputy has its user's access instead. */
  get peers(): PeerId[] {
    return this.#projects
      .filter((project) => project.isDeputy !== true && this.#isActive(project))
      .flatMap(({ peers }) => this.#unexpiredPeers(peers))
  }

  /** Includes revoked ones, whose receipts keep their user's name. */
  get deputies(): Deputy[] {
    return this.#projects
      .filter(({ isDeputy }) => isDeputy === true)
      .flatMap(({ peers, owner, isWithdrawn }) =>
        Object.keys(peers).map((peer) => ({ peer, user: owner, isRevoked: isWithdrawn }))
      )
  }

  /** Undefined unless the peer is a deputy, or was one. */
  userOf(peer: PeerId): PeerId | undefined {
    return this.#projects.find(({ isDeputy, peers }) => isDeputy === true && Object.hasOwn(peers, peer))?.owner
  }

  /** The peer whose access this one has: a deputy's user while its key is valid, and otherwise the peer itself. */
  actsFor(peer: PeerId): PeerId {
    return this.deputies.find((deputy) => deputy.peer === peer && !deputy.isRevoked)?.user ?? peer
  }

  /** The project of a node, even if it may no longer run jobs here. */
  projectOf(peer: PeerId): Pick<Project, 'name' | 'owner'> | undefined {
    return this.#projects.find(({ peers }) => Object.hasOwn(peers, peer))
  }

  /** All guest nodes of these owners' projects. */
  peersOf(owners: readonly PeerId[]): PeerId[] {
    return this.#projects.filter(({ owner }) => owners.includes(owner)).flatMap(({ peers }) => Object.keys(peers))
  }

  /**
   * Registers a node as a guest, after its pass has been verified.
   * @param grant the project's limits, signed by its owner
   * @returns the reason for a refusal, or undefined
   */
  admit(grant: Grant, peer: PeerId): string | undefined {
    if (grant.isDeputy === true) return this.#admitDeputy(grant, peer)
    const { self, network, now, isFriend } = this.#options
    const { id, owner, name, unitMs, endsAt, machines } = grant
    const existing = this.#find(id, owner)
    if (grant.network !== network || !machines.includes(self)) return 'the project key is not valid for this machine'
    if (owner !== self && !isFriend(owner)) return 'the project owner is not a friend of this machine'
    if (existing?.isWithdrawn === true) return 'the project owner has revoked the project key'
    if (endsAt <= now()) return 'the project key has expired'
    if (existing !== undefined && existing.usedMs >= unitMs) return 'the project has used all its hours on this machine'
    // A long-lived machine may switch to another key. Remove it from its earlier project, so that its jobs do not end
    // when that project does.
    for (const { peers } of this.#projects) delete peers[peer]
    const previous = existing ?? { usedMs: 0, isWithdrawn: false, peers: {} }
    const others = Object.entries(previous.peers).filter(([, untilAt]) => untilAt > now())
    if (others.length >= MAX_PEERS) return 'too many machines have joined with the project key today'
    const peers = Object.fromEntries([...others, [peer, now() + GUEST_TTL_MS]])
    this.#replace({ ...previous, id, owner, name, unitMs, endsAt, peers })
    return undefined
  }

  /** A deputy stays registered however long it is absent, because its work may wait that long. */
  #admitDeputy({ id, owner, name, network, unitMs, endsAt }: Grant, peer: PeerId): string | undefined {
    if (network !== this.#options.network || peer === this.#options.self)
      return 'the project key is not valid for this machine'
    if (!this.#isKnown(owner)) return 'the project owner is not a friend of this machine'
    const previous = this.#find(id, owner) ?? { usedMs: 0, isWithdrawn: false, peers: {} }
    if (!Object.hasOwn(previous.peers, peer) || this.userOf(peer) === undefined) {
      if (Object.keys(previous.peers).length >= MAX_PEERS) return 'too many machines have joined with the project key'
      for (const { peers } of this.#projects) delete peers[peer]
      const peers = { ...previous.peers, [peer]: endsAt }
      this.#replace({ ...previous, id, owner, name, unitMs, endsAt, peers, isDeputy: true })
    }
    return previous.isWithdrawn ? 'the project owner has revoked the project key' : undefined
  }

  /** A guest cannot pass its access on. */
  #isKnown(owner: PeerId): boolean {
    const { self, isFriend, isKnown } = this.#options
    return owner === self || isFriend(owner) || (isKnown(owner) && this.projectOf(owner) === undefined)
  }

  mayWithdraw(id: PeerId, owner: PeerId): boolean {
    return this.#isKnown(owner) || this.#find(id, owner) !== undefined
  }

  /** Stops accepting a project's jobs, because its owner revoked the key. @returns its nodes */
  withdraw(id: PeerId, owner: PeerId, endsAt: number): PeerId[] {
    const project = this.#find(id, owner) ?? { id, owner, name: '', unitMs: 1, endsAt, usedMs: 0, peers: {} }
    this.#replace({ ...project, isWithdrawn: true })
    return Object.keys(project.peers)
  }

  /** Adds the GPU time of an ended lease to the node's project. */
  recordUsage(peer: PeerId, unitMs: number): void {
    const project = this.#projects.find(({ peers }) => Object.hasOwn(peers, peer))
    if (project !== undefined) this.#replace({ ...project, usedMs: project.usedMs + unitMs })
  }

  /**
   * Returns the nodes whose jobs must end: their project's key has expired, or its hours are used up, counting the
   * running leases. A deputy's key ends only by revocation.
   * @param running the GPU time of each running lease so far
   */
  overLimit(running: ReadonlyArray<{ peer: PeerId; unitMs: number }>): PeerId[] {
    return this.#projects.flatMap(({ peers, usedMs, unitMs, endsAt, isDeputy, isWithdrawn }) => {
      const projectLeases = running.filter(({ peer }) => Object.hasOwn(peers, peer))
      if (isDeputy === true) return isWithdrawn ? projectLeases.map(({ peer }) => peer) : []
      // Renew a guest while its job runs, or its usage would not be counted.
      for (const { peer } of projectLeases) peers[peer] = this.#options.now() + GUEST_TTL_MS
      const sum = projectLeases.reduce((total, lease) => total + lease.unitMs, usedMs)
      return sum < unitMs && endsAt > this.#options.now() ? [] : projectLeases.map(({ peer }) => peer)
    })
  }

  #isActive({ isWithdrawn, usedMs, unitMs, endsAt, owner }: Project): boolean {
    const { self, now, isFriend } = this.#options
    return !isWithdrawn && usedMs < unitMs && endsAt > now() && (owner === self || isFriend(owner))
  }

  #unexpiredPeers(peers: Project['peers']): PeerId[] {
    return Object.entries(peers).flatMap(([peer, untilAt]) => (untilAt > this.#options.now() ? [peer] : []))
  }

  /**
   * Matches the owner too. Otherwise a friend who has seen another user's project ID could revoke or hijack that
   * project.
   */
  #find(id: PeerId, owner: PeerId): Project | undefined {
    return this.#projects.find((project) => project.id === id && project.owner === owner)
  }

  #replace(project: Project): void {
    const existing = this.#find(project.id, project.owner)
    // Keep recently expired projects, which are still needed to end their jobs.
    const others = this.#projects.filter(
      (each) => each !== existing && each.endsAt + GUEST_TTL_MS > this.#options.now()
    )
    this.#projects = withinLimit([...others, project])
    writeState(this.#options.file, { projects: this.#projects })
  }
}

/** Evicts the oldest project of the owner who has the most, so that nobody can push out another's revocation. */
function withinLimit(projects: Project[]): Project[] {
  if (projects.length <= MAX_PROJECTS) return projects
  const [most] = [...Map.groupBy(projects, ({ owner }) => owner).values()].sort((a, b) => b.length - a.length)
  return projects.filter((project) => project !== most?.[0])
}
