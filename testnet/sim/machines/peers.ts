/** The peer ids of all nodes, and their machines, which are created when they are needed. */
import { hash as digest } from 'node:crypto'
import { createCompletionRanker } from '../../../protocol/market/ranker.ts'
import { EQUAL_SPEED } from '../../../protocol/market/speeds.ts'
import type { Hash } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { PeerStateMachineOptions } from '../../../protocol/peer.ts'
import type { World } from '../part.ts'
import { Purpose } from '../math/random.ts'
import { factoryOf, type Role } from './adversaries.ts'
import type { MachineModels } from './models.ts'
import { type Host, MachineNode } from './node.ts'
import type { Offers } from './offers.ts'
import { SimRng } from './rng.ts'

export class Peers {
  /** Number of nodes that have become machines. */
  machines = 0
  #world: World
  #host: Host
  #offers: Offers
  #roles: Map<number, Role>
  #nodes: Array<MachineNode | undefined>
  #ids: PeerId[]
  #nodeOf = new Map<PeerId, number>()
  #options: Omit<PeerStateMachineOptions, 'self'>
  /** Whether nodes can crash. Journals are kept only then. */
  #crashes: boolean

  #models: Pick<MachineModels, 'ledgerOf' | 'notesHeartbeats'>

  constructor(host: Host, offers: Offers, roles: Map<number, Role>, models: MachineModels) {
    this.#models = models
    this.#world = host.world
    this.#host = host
    this.#offers = offers
    this.#roles = roles
    const { nodes, scenario, modules } = host.world
    this.#nodes = Array.from({ length: nodes })
    this.#ids = Array.from({ length: nodes }, () => '')
    this.#crashes = scenario.churn.length > 0 || scenario.faults.length > 0
    // Without speeds in the scenario, programs take the same time on all GPUs.
    const isEqual = scenario.workload.jobs?.speeds === undefined
    const ranker = createCompletionRanker(sha256, isEqual ? () => EQUAL_SPEED : undefined)
    this.#options = {
      hash: sha256,
      commitDigest: ({ body }) =>
        `${body.job}/${body.attempt}/${body.members.map(({ grant }) => grant.body.epoch).join()}`,
      ranker: modules.ranking?.(ranker) ?? ranker,
      ...(scenario.workload.jobs?.calls === true ? { edition: 2 as const } : {})
    }
  }

  /** A node's current peer id. */
  idOf(node: number): PeerId {
    const known = this.#ids[node]
    if (known !== undefined && known !== '') return known
    const id = peerName(node, this.#world.identity[node] as number)
    this.#ids[node] = id
    this.#nodeOf.set(id, node)
    return id
  }

  /** The node that is or was this peer; -1 if there is none. */
  nodeOf(id: PeerId): number {
    const known = this.#nodeOf.get(id)
    if (known !== undefined) return known
    const node = Number.parseInt(id.slice(1), 10)
    return node >= 0 && node < this.#nodes.length ? node : -1
  }

  /** The node that is this peer now; -1 if there is none. */
  current(id: PeerId): number {
    const node = this.nodeOf(id)
    return node >= 0 && this.idOf(node) === id ? node : -1
  }

  /** A node's machine, if it has one. */
  known(node: number): MachineNode | undefined {
    return this.#nodes[node]
  }

  /**
   * A node's machine, created if there is none. If the node is online, the machine starts as one that has been idle so
   * far.
   */
  machine(node: number): MachineNode {
    const known = this.#nodes[node]
    if (known !== undefined) return known
    const self = this.idOf(node)
    const role = this.#roles.get(node)
    const factory = factoryOf(role)
    const seeds = this.#world.stream(Purpose.protocol, node)
    const made = new MachineNode({
      index: node,
      self,
      host: this.#host,
      rng: new SimRng(seeds.uint32(), seeds.uint32(), seeds.uint32()),
      peer: { ...this.#options, self },
      settings: this.#offers.settingsOf(node, self),
      crashes: this.#crashes,
      reputation: this.#models.ledgerOf?.(node),
      notesHeartbeats: this.#models.notesHeartbeats,
      ...(factory === undefined ? {} : { factory })
    })
    made.sandbox.isLiar = role === 'liar'
    this.#nodes[node] = made
    this.machines++
    if (this.#world.online[node] === 1) made.start(this.#host.adverts.beganAt(node))
    return made
  }

  /** Called when a node comes back. If a new node takes its place, removes the former one's machine. */
  renew(node: number): void {
    const id = this.#ids[node]
    if (id === '' || id === peerName(node, this.#world.identity[node] as number)) return
    if (this.#nodes[node] !== undefined) this.machines--
    this.#nodes[node] = undefined
    this.#ids[node] = ''
    this.#offers.restore(node)
  }
}

/** The peer id of a node with an identity. */
export function peerName(node: number, identity: number): PeerId {
  return identity === 0 ? `n${node}` : `n${node}.${identity}`
}

const sha256: Hash = (data) => digest('sha256', data, 'buffer')
