/** Meshes whose peers a module of the user chooses. */
import type { MeshPeer, MeshRules, MeshView } from '../scenario/modules.ts'
import { ModuleError } from '../scenario/module-error.ts'
import type { GossipCore } from './core.ts'
import { type Maintained, MeshManager } from './mesh.ts'

/** Asks the module at each heartbeat. GRAFT and PRUNE of others are handled as in GossipSub. */
export class OwnMeshManager extends MeshManager {
  #core: GossipCore
  #rules: MeshRules

  constructor(core: GossipCore, rules: MeshRules) {
    super(core)
    this.#core = core
    this.#rules = rules
  }

  override maintain(node: number, topic: number): Maintained {
    const { overlay, draws, network, options } = this.#core
    const { mesh, others, subscribers } = this.places(node, topic)
    const placeOf = new Map<MeshPeer, number>()
    const peerAt = (place: number): MeshPeer => {
      const peer = overlay.peer[place] as number
      const made = { node: peer, delayMs: network.latency.delayMs(node, peer), isOutbound: overlay.isOutbound(place) }
      placeOf.set(made, place)
      return made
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
    const chosen = (peer: MeshPeer, from: readonly MeshPeer[]): number => {
      if (from.includes(peer)) return placeOf.get(peer) as number
      throw new ModuleError('the mesh module must graft peers of `others`, and prune peers of `mesh`')
    }
    for (const peer of prune) this.prune(node, chosen(peer, view.mesh), topic)
    for (const peer of graft) this.graft(node, chosen(peer, view.others), topic)
    return { peers: subscribers, due: true }
  }
}
