/** Mesh maintenance with custom rules from a user's module. */
import type { MeshPeer, MeshRules, MeshView } from '../scenario/modules.ts'
import { ModuleError } from '../scenario/module-error.ts'
import type { GossipCore } from './core.ts'
import { type MaintenanceResult, MeshManager } from './mesh.ts'

/** Calls the module at each heartbeat. Incoming GRAFT and PRUNE messages are handled as in standard GossipSub. */
export class CustomMeshManager extends MeshManager {
  #core: GossipCore
  #rules: MeshRules

  constructor(core: GossipCore, rules: MeshRules) {
    super(core)
    this.#core = core
    this.#rules = rules
  }

  /** Applies the module's grafts and prunes. Always returns `due: true`, so that the next heartbeat runs too. */
  override maintain(node: number, topic: number): MaintenanceResult {
    const { overlay, draws, network, options } = this.#core
    const { mesh, others, subscribers } = this.collectLinks(node, topic)
    const linkByPeer = new Map<MeshPeer, number>()
    const peerAt = (linkIndex: number): MeshPeer => {
      const peer = overlay.peer[linkIndex] as number
      const meshPeer = {
        node: peer,
        delayMs: network.latency.delayMs(node, peer),
        isOutbound: overlay.isOutbound(linkIndex)
      }
      linkByPeer.set(meshPeer, linkIndex)
      return meshPeer
    }
    const view: MeshView = {
      node,
      d: options.d,
      dLow: options.dLow,
      dHigh: options.dHigh,
      mesh: mesh.map(peerAt),
      others: others.map(peerAt),
      shuffled(items) {
        const order = Int32Array.from(items, (_, at) => at)
        draws.shuffle(node, order, order.length)
        return Array.from(order, (at) => items[at] as (typeof items)[number])
      }
    }
    const { graft = [], prune = [] } = this.#rules.heartbeat(view)
    const linkOfChosen = (peer: MeshPeer, allowed: readonly MeshPeer[]): number => {
      if (allowed.includes(peer)) return linkByPeer.get(peer) as number
      throw new ModuleError('the mesh module must graft peers of `others`, and prune peers of `mesh`')
    }
    for (const peer of prune) this.prune(node, linkOfChosen(peer, view.mesh), topic)
    for (const peer of graft) this.graft(node, linkOfChosen(peer, view.others), topic)
    return { peers: subscribers, due: true }
  }
}
