/** Chooses the providers that form a gang from ranked bids. */
import { joinedGroups, type VersionNeeds, versionGroups } from '../fit/versions.ts'
import { type AreApart, joinableGroups, type JoinTest, joinTests } from './joinable.ts'
import type { RankedBid } from './ranker.ts'

/** For a job of one node nobody has to be joined. */
const ANYBODY: JoinTest = { canJoin: () => true, mayFit: () => true }

/** The bids of the chosen group, and how many were left out because of their versions, or because UDP cannot join them. */
export interface GangChoice {
  ranked: RankedBid[]
  excludedByVersions: number
  excludedByUdp: number
}

/**
 * The best group of at least `nodes` bids whose versions fit together, and of which any two can be joined: the one whose
 * slowest needed member completes first, then the cheapest. Undefined if no group is large enough. `ranked` stays in the
 * ranker's order.
 * @param areApart pairs that could not be joined before
 */
export function chooseGroup(
  ranked: RankedBid[],
  nodes: number,
  needs: VersionNeeds,
  areApart: AreApart = () => false
): GangChoice | undefined {
  for (const groups of groupsOf(ranked, needs)) {
    const choice = bestGroup(
      groups.filter((rows) => rows.length >= nodes),
      nodes,
      nodes === 1 ? [ANYBODY] : joinTests(ranked, areApart)
    )
    if (choice === undefined) continue
    const { group, rows } = choice
    return {
      ranked: alikeFirst(rows, nodes),
      excludedByVersions: ranked.length - group.length,
      excludedByUdp: group.length - rows.length
    }
  }
  return undefined
}

/** Tries one test after the other. Among the groups that pass it, the one that is done first and costs least wins. */
function bestGroup(
  groups: RankedBid[][],
  nodes: number,
  tests: ReturnType<typeof joinTests>
): { group: RankedBid[]; rows: RankedBid[] } | undefined {
  const score = (rows: RankedBid[]) => {
    const gang = rows.slice(0, nodes)
    return {
      last: Math.max(...gang.map(({ order }) => order.first)),
      price: sumOf(gang)
    }
  }
  for (const test of tests) {
    const able = groups.flatMap((group) =>
      joinableGroups(group, nodes, test).map((rows) => ({ group, rows, ...score(rows) }))
    )
    const [best] = able.sort((a, b) => a.last - b.last || a.price - b.price)
    if (best !== undefined) return best
  }
  return undefined
}

/**
 * Members wait for each other. So those that are faster than the slowest needed one are left to other jobs, if there are
 * enough that are as slow and cost no more. Of these, a group in one region comes first if it costs no more.
 */
function alikeFirst(rows: RankedBid[], nodes: number): RankedBid[] {
  const [quickest] = rows
  const slowest = rows[nodes - 1]
  if (nodes === 1 || quickest === undefined || slowest === undefined) return rows
  const isAlike = ({ order, runMs }: RankedBid): boolean =>
    order.first === slowest.order.first && runMs === slowest.runMs
  const alike = quickest.runMs === slowest.runMs ? rows.slice(0, nodes) : rows.filter(isAlike)
  const gang = alike.slice(0, nodes)
  if (gang.length < nodes || sumOf(gang) > sumOf(rows.slice(0, nodes))) return rows
  const near = Object.values(Object.groupBy(rows.filter(isAlike), ({ bid }) => bid.region))
    .map((group = []) => group.slice(0, nodes))
    .find((group) => group.length === nodes && sumOf(group) <= sumOf(gang))
  const chosen = near ?? gang
  return [...chosen, ...rows.filter((row) => !chosen.includes(row))]
}

function sumOf(rows: readonly RankedBid[]): number {
  return rows.reduce((sum, { order }) => sum + order.second, 0)
}

/** Why these bids make no gang: how many would have to be left out of the largest group. */
export function countExcluded(
  bids: RankedBid[],
  nodes: number,
  needs: VersionNeeds,
  areApart: AreApart
): Omit<GangChoice, 'ranked'> {
  if (bids.length < nodes) return { excludedByVersions: 0, excludedByUdp: 0 }
  const [largest = []] = groupsOf(bids, needs)
    .flat()
    .sort((a, b) => b.length - a.length)
  if (largest.length < nodes) return { excludedByVersions: bids.length, excludedByUdp: 0 }
  const sizes = joinTests(bids, areApart).flatMap((test) => joinableGroups(largest, 2, test).map((rows) => rows.length))
  return { excludedByVersions: bids.length - largest.length, excludedByUdp: largest.length - Math.max(1, ...sizes) }
}

function groupsOf(bids: RankedBid[], needs: VersionNeeds): RankedBid[][][] {
  const versionsOf = ({ bid }: RankedBid) => bid.versions
  return [...versionGroups(bids, versionsOf, needs), ...joinedGroups(bids, versionsOf, needs)]
}
