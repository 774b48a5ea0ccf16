/**
 * The peer ids of all simulated nodes, and their lazily created state machines. A node is an index, and its identity is
 * a counter that grows when churn replaces the node with a new peer.
 */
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
import { protocolOptionsOf } from './protocol-options.ts'
import { SimRng } from './rng.ts'

export class Peers {
  /** The number of nodes whose state machine has been created. */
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
  #canCrash: boolean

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
    this.#canCrash = scenario.churn.length > 0 || scenario.faults.length > 0
    // If the scenario has no `speeds` setting, programs take the same time on all GPUs.
    const isEqualSpeed = scenario.workload.jobs?.speeds === undefined
    const ranker = createCompletionRanker(sha256, isEqualSpeed ? () => EQUAL_SPEED : undefined)
    this.#options = {
      hash: sha256,
      commitDigest: ({ body }) =>
        `${body.job}/${body.attempt}/${body.members.map(({ grant }) => grant.body.epoch).join()}`,
      ranker: modules.ranking?.(ranker) ?? ranker,
      ...protocolOptionsOf(scenario)
    }
  }

  /** A node's current peer id. */
  idOf(node: number): PeerId {
    const existing = this.#ids[node]
    if (existing !== undefined && existing !== '') return existing
    const id = peerName(node, this.#world.identity[node] as number)
    this.#ids[node] = id
    this.#nodeOf.set(id, node)
    return id
  }

  /** The index of the node that has or once had this peer id, or -1. */
  nodeOf(id: PeerId): number {
    const existing = this.#nodeOf.get(id)
    if (existing !== undefined) return existing
    const node = Number.parseInt(id.slice(1), 10)
    return node >= 0 && node < this.#nodes.length ? node : -1
  }

  /** The index of the node that currently has this peer id, or -1. */
  currentNodeOf(id: PeerId): number {
    const node = this.nodeOf(id)
    return node >= 0 && this.idOf(node) === id ? node : -1
  }

  /** A node's state machine, if it has been created. */
  existingMachine(node: number): MachineNode | undefined {
    return this.#nodes[node]
  }

  /**
   * Returns a node's state machine, creating it on first use. If the node is online, the state machine starts as if it
   * had been idle so far.
   */
  machine(node: number): MachineNode {
    const existing = this.#nodes[node]
    if (existing !== undefined) return existing
    const self = this.idOf(node)
    const role = this.#roles.get(node)
    const factory = factoryOf(role)
    const seedStream = this.#world.stream(Purpose.protocol, node)
    const created = new MachineNode({
      index: node,
      self,
      host: this.#host,
      rng: new SimRng(seedStream.uint32(), seedStream.uint32(), seedStream.uint32()),
      peer: { ...this.#options, self },
      settings: this.#offers.settingsOf(node, self),
      crashes: this.#canCrash,
      reputation: this.#models.ledgerOf?.(node),
      notesHeartbeats: this.#models.notesHeartbeats,
      ...(factory === undefined ? {} : { factory })
    })
    created.sandbox.isLiar = role === 'liar'
    this.#nodes[node] = created
    this.machines++
    if (this.#world.online[node] === 1) created.start(this.#host.adverts.beganAt(node))
    return created
  }

  /** Called when a node comes back online. If it has a new identity, discards the old identity's state machine. */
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
