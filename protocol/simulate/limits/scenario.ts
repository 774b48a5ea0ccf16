/** Makes a scenario's nodes the members of a managed network that has limits. */
import type { PeerId } from '../../messages/messages.ts'
import type { NetworkLimits } from '../../provider-settings.ts'
import type { Rng } from '../../rng.ts'
import { type NodePlan, pick, type Scenario, TERM_MS } from '../scenario.ts'

export type LabLimits = Pick<NetworkLimits, 'gpus' | 'gpusByUser'> & { maxTermMs?: number }

/** @param members the person of each node */
export function asMember(
  node: NodePlan,
  members: Readonly<Record<PeerId, string>>,
  { maxTermMs, ...gpuLimits }: LabLimits
): NodePlan {
  const mine = Object.keys(members).filter((peer) => members[peer] === members[node.self])
  const limits = { ...gpuLimits, exempt: mine, ...(maxTermMs && { ownersMaxTermMs: node.settings.maxTermMs }) }
  return {
    ...node,
    contacts: { mine, friends: {}, banned: [], members, isPrivate: true },
    settings: { ...node.settings, memberNames: members, limits, ...(maxTermMs && { maxTermMs }) }
  }
}

/** A third of the runs have limits. Some nodes have missed the latest ones. */
export function drawLimits(rng: Rng, scenario: Scenario): Scenario {
  if (rng.below(3) > 0) return scenario
  const personOf = ({ self, settings }: NodePlan): string =>
    settings.offering && rng.below(3) > 0 ? self : pick(rng, ['anna', 'anna', 'ben'])
  const members = Object.fromEntries(scenario.nodes.map((node) => [node.self, personOf(node)]))
  const longestMs = Math.max(...scenario.jobs.map(({ spec }) => spec.needs.termMs))
  const draw = (): LabLimits => ({
    gpus: 1 + rng.below(3),
    gpusByUser: { ben: pick<number | 'none'>(rng, [0, 2, 4, 'none']) },
    maxTermMs: pick(rng, [longestMs - 1, longestMs, 2 * longestMs, TERM_MS])
  })
  const latest = draw()
  return {
    ...scenario,
    nodes: scenario.nodes.map((node) => asMember(node, members, rng.below(8) > 0 ? latest : draw()))
  }
}
