/**
 * The projects of friends whose jobs run on this machine: their fresh nodes, and how long they have had its GPUs. It is kept over
 * restarts, or a limit would begin anew.
 */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { readLists, saveLists } from '../people/lists-file.ts'
import type { Grant } from './grant.ts'

/** A node shows its pass again every few minutes. One that is gone for a day does not come back. */
export const GUEST_MS = 24 * 3_600_000
const MAX_PROJECTS = 1000
/** In a day. Who forgot the oldest would no longer count what they use. */
const MAX_PEERS = 1000

interface Project extends Pick<Grant, 'id' | 'owner' | 'name' | 'unitMs' | 'endsAt'> {
  isWithdrawn: boolean
  usedMs: number
  /** By peer id, until when it is a guest. */
  peers: Record<PeerId, number>
}

export interface GuestsOptions {
  file: string
  self: PeerId
  network: string
  /** Whether the owner of a project may use this machine. */
  isFriend: (owner: PeerId) => boolean
  /** Wall clock, ms. */
  now: () => number
}

export class Guests {
  readonly #options: GuestsOptions
  #projects: Project[]

  constructor(options: GuestsOptions) {
    this.#options = options
    this.#projects = readLists<{ projects: Project[] }>(options.file, { projects: [] }).projects
  }

  /** Nodes whose jobs may run here. */
  get peers(): PeerId[] {
    return this.#projects.filter((project) => this.#isOpen(project)).flatMap(({ peers }) => this.#present(peers))
  }

  /** The project of a node, also if it may not run jobs here any more. */
  projectOf(peer: PeerId): Pick<Project, 'name' | 'owner'> | undefined {
    return this.#projects.find(({ peers }) => Object.hasOwn(peers, peer))
  }

  /** All nodes of somebody's projects. */
  peersOf(owners: readonly PeerId[]): PeerId[] {
    return this.#projects.filter(({ owner }) => owners.includes(owner)).flatMap(({ peers }) => Object.keys(peers))
  }

  /** Lets a node in that has shown its pass. @returns why it may not come in, or undefined */
  admit(grant: Grant, peer: PeerId): string | undefined {
    const { self, network, now, isFriend } = this.#options
    const { id, owner, name, unitMs, endsAt, machines } = grant
    const known = this.#find(id, owner)
    if (grant.network !== network || !machines.includes(self)) return 'the project key is not valid for this machine'
    if (owner !== self && !isFriend(owner)) return 'the project owner is not a friend of this machine'
    if (known?.isWithdrawn === true) return 'the project owner has revoked the project key'
    if (endsAt <= now()) return 'the project key has expired'
    if (known !== undefined && known.usedMs >= unitMs) return 'the project has used all its hours on this machine'
    // A machine that stays can get another key, and then the end of the first one is not its own.
    for (const { peers } of this.#projects) delete peers[peer]
    const before = known ?? { usedMs: 0, isWithdrawn: false, peers: {} }
    const others = Object.entries(before.peers).filter(([, untilAt]) => untilAt > now())
    if (others.length >= MAX_PEERS) return 'too many machines have joined with the project key today'
    const peers = Object.fromEntries([...others, [peer, now() + GUEST_MS]])
    this.#replace({ ...before, id, owner, name, unitMs, endsAt, peers })
    return undefined
  }

  /** Takes no more jobs of a project, because its owner says so. @returns its nodes */
  withdraw(id: PeerId, owner: PeerId, endsAt: number): PeerId[] {
    const project = this.#find(id, owner) ?? { id, owner, name: '', unitMs: 1, endsAt, usedMs: 0, peers: {} }
    this.#replace({ ...project, isWithdrawn: true })
    return Object.keys(project.peers)
  }

  /** Notes that a lease of a node has ended. */
  use(peer: PeerId, unitMs: number): void {
    const project = this.#projects.find(({ peers }) => Object.hasOwn(peers, peer))
    if (project !== undefined) this.#replace({ ...project, usedMs: project.usedMs + unitMs })
  }

  /**
   * Nodes whose jobs have to end: the key of their project has expired, or its hours are used up with what runs here now.
   * @param running the time that each has had GPUs
   */
  overLimit(running: ReadonlyArray<{ peer: PeerId; unitMs: number }>): PeerId[] {
    return this.#projects.flatMap(({ peers, usedMs, unitMs, endsAt }) => {
      const own = running.filter(({ peer }) => Object.hasOwn(peers, peer))
      // While its job runs, a node is not forgotten, or what it uses would not count.
      for (const { peer } of own) peers[peer] = this.#options.now() + GUEST_MS
      const sum = own.reduce((total, one) => total + one.unitMs, usedMs)
      return sum < unitMs && endsAt > this.#options.now() ? [] : own.map(({ peer }) => peer)
    })
  }

  #isOpen({ isWithdrawn, usedMs, unitMs, endsAt, owner }: Project): boolean {
    const { self, now, isFriend } = this.#options
    return !isWithdrawn && usedMs < unitMs && endsAt > now() && (owner === self || isFriend(owner))
  }

  #present(peers: Project['peers']): PeerId[] {
    return Object.entries(peers).flatMap(([peer, untilAt]) => (untilAt > this.#options.now() ? [peer] : []))
  }

  /** By its owner too, since a friend who has seen the id of somebody else's project could withdraw or take it. */
  #find(id: PeerId, owner: PeerId): Project | undefined {
    return this.#projects.find((project) => project.id === id && project.owner === owner)
  }

  #replace(project: Project): void {
    const known = this.#find(project.id, project.owner)
    // One that has just expired is still needed to end its jobs.
    const others = this.#projects.filter((each) => each !== known && each.endsAt + GUEST_MS > this.#options.now())
    this.#projects = [...others, project].slice(-MAX_PROJECTS)
    saveLists(this.#options.file, { projects: this.#projects })
  }
}
