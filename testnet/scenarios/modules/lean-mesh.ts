/**
 * A GossipSub mesh maintenance policy. Usage in a scenario: `modules: { mesh: modules/lean-mesh.ts }`
 *
 * These are the rules of the "Lean Gossip" simulator (github.com/ankitku/lean-gossip): a mesh with fewer than D peers
 * grafts random peers until it has D, and one with more than D + 2 prunes two at random.
 */
import type { MeshRules } from '../../sim/scenario/modules.ts'

/** Creates the rules for one run. */
export function mesh(): MeshRules {
  return {
    heartbeat: ({ d, mesh: peers, others, shuffled }) => ({
      graft: shuffled(others).slice(0, Math.max(0, d - peers.length)),
      prune: peers.length > d + 2 ? shuffled(peers).slice(0, 2) : []
    })
  }
}
