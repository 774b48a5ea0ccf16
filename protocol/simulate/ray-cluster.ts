/** Simulates the Ray head of a job that adds workers: it reports demand, and drains the workers that are not needed. */
import { isOriginal } from '../messages/roster.ts'
import { GangPhase } from '../provider/gang-phases.ts'
import { isLost } from '../provider/gang/losses.ts'
import type { Kernel } from './kernel.ts'
import type { SimNode } from './node.ts'
import type { JobPlan } from './scenario.ts'

const POLL_MS = 4_000

interface RayHead {
  kernel: Kernel
  lead: SimNode
  lease: string
  plan: JobPlan
  fail: (message: string) => void
}

/** Runs until the attempt has an outcome. */
export function runRayHead(head: RayHead): void {
  const { kernel, lead, lease, plan, fail } = head
  const gang = lead.state.provider.table.gangs[lease]
  if (!lead.up || gang?.phase !== GangPhase.running || gang.commit.maxNodes === undefined) return
  kernel.after(POLL_MS, () => runRayHead(head))
  const { nodes, maxNodes = nodes } = plan.spec.needs
  const present = gang.commit.members.filter(({ peer }) => !isLost(gang, peer))
  if (present.length > maxNodes) fail(`I21 ${lease} has ${present.length} members, more than ${maxNodes}`)
  const { syncs } = lead.state.provider.live.members[lease] ?? {}
  const joined = present.filter((member) => isOriginal(member) || syncs?.[member.peer]?.started)
  const busy = plan.demand?.findLast(({ atMs }) => atMs <= kernel.now)?.nodes ?? 0
  const { epoch } = gang
  lead.input({ type: 'report', report: { type: 'nodesWanted', lease, epoch, nodes: busy > joined.length ? busy : 0 } })
  const idle = joined.length > Math.max(nodes, busy) ? joined[1] : undefined
  if (idle !== undefined)
    lead.input({ type: 'report', report: { type: 'memberDrained', lease, epoch, peer: idle.peer, index: idle.index } })
}
