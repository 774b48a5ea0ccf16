/**
 * The services that other nodes have invited this one to use, among them its owner's services on a host. They share the
 * endpoint of this node's own services.
 */
import { pastedToken } from '../../core/text/pasted.ts'
import { InvitationError } from '../../jobs/invitations/invitation.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { Queue } from '../../core/queues.ts'
import { WORKLOAD_NAME_PATTERN } from '../base/workload-folder.ts'
import { StateFile } from '../base/state-file.ts'
import { WorkloadError } from '../base/errors.ts'
import { InvitingNode } from './inviting-node.ts'
import { type InvitingNodes, JoinedService, type JoinedView } from './joined.ts'

/** Where the owner runs a service of her own. */
export interface OwnPlace {
  /** The value of `--on`. */
  on?: string | undefined
  isStandby?: boolean | undefined
}

interface StoredEntry extends OwnPlace {
  name: string
  /** One invitation, or several with commas between them. They contain API keys issued by other nodes. */
  invitation: string
}

interface Entry extends OwnPlace {
  name: string
  nodes: InvitingNodes
}

export class JoinedServices {
  readonly #node: Pick<SwarmNode, 'invited'>
  readonly #file: StateFile<StoredEntry[]>
  readonly #changeQueue = new Queue()
  readonly #joined = new Map<string, JoinedService>()
  /** Standbys last. A name has several entries only if it is the owner's service in several places. */
  #entries: Entry[] = []

  constructor(node: Pick<SwarmNode, 'invited'>, file: string) {
    this.#node = node
    this.#file = new StateFile(file, 'service')
  }

  get all(): JoinedService[] {
    return [...this.#joined.values()]
  }

  /** The places of the owner's service of this name, in order of preference. Empty if it is somebody else's. */
  placesOf(name: string): Array<OwnPlace & { on: string }> {
    return this.#entries.flatMap(({ name: each, on, isStandby }) =>
      each === name && on !== undefined ? { on, isStandby } : []
    )
  }

  /** Restores the saved invitations. */
  async open(): Promise<void> {
    const entries = ((await this.#file.read()) ?? []).flatMap(({ invitation, ...entry }) => {
      try {
        return { ...entry, nodes: this.#nodesIn(invitation) }
      } catch {
        // The invitation is for another network: this node has switched since accepting it.
        return []
      }
    })
    this.#use(entries)
  }

  /**
   * Accepts an invitation. Resolves once an inviting node has admitted this one.
   * @param name the service's local name. Defaults to its name on the inviting node
   * @param isTaken whether this node has its own service with this name
   * @throws InvitationError; WorkloadError NAME_TAKEN
   */
  async join(
    text: string,
    name: string | undefined,
    isTaken: (name: string) => boolean,
    place: OwnPlace = {}
  ): Promise<JoinedView> {
    const nodes = this.#nodesIn(text)
    const localName = name ?? nodes[0].invitation.service
    // `v1` is the prefix of the OpenAI API, so a service with that name would capture the requests for all services.
    if (!WORKLOAD_NAME_PATTERN.test(localName) || localName === 'v1') {
      const message = 'the service cannot have this name here: choose another with --name'
      throw new WorkloadError('service', 'NAME_TAKEN', message)
    }
    return await this.#changeQueue.run(async () => {
      const existing = this.#joined.get(localName)
      const isOthers = existing !== undefined && this.placesOf(localName).length === 0
      // A new invitation of the same node replaces the old one, as after a standby was added.
      const isRenewal = isOthers && existing.nodes.some((old) => nodes.some((node) => isSameService(node, old)))
      if (place.on === undefined ? isTaken(localName) || (existing !== undefined && !isRenewal) : isOthers) {
        const leave = isOthers ? `, or run \`swarm serve leave ${localName}\`` : ''
        const message = `this node already has a service ${localName}: choose another name for this one with --name${leave}`
        throw new WorkloadError('service', 'NAME_TAKEN', message)
      }
      const joined = existing ?? new JoinedService(localName, nodes)
      const entry = { name: localName, nodes, ...place }
      const index = this.#entries.findIndex((each) => each.name === localName && each.on === place.on)
      const entries = index < 0 ? [...this.#entries, entry] : this.#entries.with(index, entry)
      try {
        await joined.introduce(nodes)
        await this.#save(entries)
      } catch (error) {
        for (const node of nodes) node.close()
        throw error
      }
      this.#joined.set(localName, joined)
      this.#use(entries)
      return joined.view
    })
  }

  /**
   * @param on only this place of the owner's service
   * @returns false if no joined service has this name
   */
  async leave(name: string, on?: string): Promise<boolean> {
    return await this.#changeQueue.run(async () => {
      const others = this.#entries.filter((entry) => entry.name !== name || (on !== undefined && entry.on !== on))
      if (others.length === this.#entries.length) return false
      await this.#save(others)
      this.#use(others)
      return true
    })
  }

  /** Presents a stored invitation again. False if there is none, or no inviting node accepts it. */
  async isAdmitted(name: string, on?: string): Promise<boolean> {
    const entry = this.#entries.find((each) => each.name === name && (on === undefined || each.on === on))
    const joined = this.#joined.get(name)
    if (entry === undefined || joined === undefined) return false
    return await joined.introduce(entry.nodes).then(
      () => true,
      () => false
    )
  }

  close(): void {
    for (const joined of this.all) joined.close()
    for (const node of this.#entries.flatMap(({ nodes }) => nodes)) node.close()
  }

  #nodesIn(text: string): InvitingNodes {
    const [first = '', ...others] = pastedToken(text).split(',')
    const nodes = [
      new InvitingNode(this.#node, first),
      ...others.map((each) => new InvitingNode(this.#node, each))
    ] as const
    if (nodes.every(({ invitation }) => invitation.service === nodes[0].invitation.service)) return nodes
    throw new InvitationError('a standby must have the name of its service: join these services one by one')
  }

  /** Makes these the current entries, and closes what they no longer have. */
  #use(entries: readonly Entry[]): void {
    for (const entry of this.#entries) if (!entries.includes(entry)) for (const node of entry.nodes) node.close()
    this.#entries = entries.toSorted((a, b) => Number(a.isStandby === true) - Number(b.isStandby === true))
    for (const name of new Set([...this.#joined.keys(), ...entries.map((entry) => entry.name)])) {
      const [first, ...others] = this.#entries.flatMap((entry) => (entry.name === name ? entry.nodes : []))
      const joined = this.#joined.get(name)
      if (first === undefined) {
        joined?.close()
        this.#joined.delete(name)
      } else if (joined === undefined) this.#joined.set(name, new JoinedService(name, [first, ...others]))
      else joined.nodes = [first, ...others]
    }
  }

  async #save(entries: readonly Entry[]): Promise<void> {
    // Throws instead of overwriting a damaged file, whose invitations were not loaded.
    await this.#file.read()
    await this.#file.save(
      entries.map(({ nodes, ...entry }) => ({ ...entry, invitation: nodes.map(({ text }) => text).join(',') }))
    )
  }
}

function isSameService({ invitation: a }: InvitingNode, { invitation: b }: InvitingNode): boolean {
  return a.peer === b.peer && a.service === b.service
}
