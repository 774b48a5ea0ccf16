/**
 * Chooses a gang, the providers that run a job together, from ranked bids. A bid's `order` is its sort key: by default
 * `order.first` is its completion time and `order.second` its price. If the job prefers a cheap run, cost comes first.
 */
import { crossPythonGroups, type VersionNeeds, versionGroups } from '../fit/versions.ts'
import { type FailedToConnect, joinableGroups, type JoinTest, joinTests } from './joinable.ts'
import type { RankedBid } from './ranker.ts'

/** A single-node job needs no connectivity between providers. */
const ALWAYS_JOINABLE: JoinTest = { canJoin: () => true, mayFit: () => true }

/** The chosen group's bids, and how many others were excluded by versions or by UDP connectivity. */
export interface GangChoice {
  ranked: RankedBid[]
  excludedByVersions: number
  excludedByUdp: number
}

/**
 * The best group of at least `nodes` bids with compatible versions and pairwise connectivity: the one whose slowest
 * needed member finishes first, then the cheapest. Undefined if no group is large enough.
 * @param failedToConnect pairs that failed to connect in earlier attempts
 */
export function chooseGroup(
  ranked: RankedBid[],
  nodes: number,
  needs: VersionNeeds,
  failedToConnect: FailedToConnect = () => false
): GangChoice | undefined {
  for (const groups of groupsOf(ranked, needs)) {
    const choice = bestGroup(
      groups.filter((rows) => rows.length >= nodes),
      nodes,
      nodes === 1 ? [ALWAYS_JOINABLE] : joinTests(ranked, failedToConnect)
    )
    if (choice === undefined) continue
    const { group, rows } = choice
    return {
      ranked: preferUniformGang(rows, nodes),
      excludedByVersions: ranked.length - group.length,
      excludedByUdp: group.length - rows.length
    }
  }
  return undefined
}

/** Uses the first connectivity test that any group passes, and picks the fastest, then cheapest, of those groups. */
function bestGroup(
  groups: RankedBid[][],
  nodes: number,
  tests: ReturnType<typeof joinTests>
): { group: RankedBid[]; rows: RankedBid[] } | undefined {
  const score = (rows: RankedBid[]) => {
    const gang = rows.slice(0, nodes)
    return {
      last: Math.max(...gang.map(({ order }) => order.first)),
      price: totalPrice(gang)
    }
  }
  for (const test of tests) {
    const candidates = groups.flatMap((group) =>
      joinableGroups(group, nodes, test).map((rows) => ({ group, rows, ...score(rows) }))
    )
    const [best] = candidates.sort((a, b) => a.last - b.last || a.price - b.price)
    if (best !== undefined) return best
  }
  return undefined
}

/**
 * A gang runs at the pace of its slowest member. So faster providers are left for other jobs if enough equally slow
 * ones cost no more. Among those, a group in one region is preferred if it costs no more.
 */
function preferUniformGang(rows: RankedBid[], nodes: number): RankedBid[] {
  const [quickest] = rows
  const slowest = rows[nodes - 1]
  if (nodes === 1 || quickest === undefined || slowest === undefined) return rows
  const matchesSlowest = ({ order, runMs }: RankedBid): boolean =>
    order.first === slowest.order.first && runMs === slowest.runMs
  const uniform = quickest.runMs === slowest.runMs ? rows.slice(0, nodes) : rows.filter(matchesSlowest)
  const gang = uniform.slice(0, nodes)
  if (gang.length < nodes || totalPrice(gang) > totalPrice(rows.slice(0, nodes))) return rows
  const sameRegion = Object.values(Object.groupBy(rows.filter(matchesSlowest), ({ bid }) => bid.region))
    .map((group = []) => group.slice(0, nodes))
    .find((group) => group.length === nodes && totalPrice(group) <= totalPrice(gang))
  const chosen = sameRegion ?? gang
  return [...chosen, ...rows.filter((row) => !chosen.includes(row))]
}

function totalPrice(rows: readonly RankedBid[]): number {
  return rows.reduce((sum, { order }) => sum + order.second, 0)
}

/** Why these bids make no gang: how many would have to be left out of the largest group. */
export function countExcluded(
  bids: RankedBid[],
  nodes: number,
  needs: VersionNeeds,
  failedToConnect: FailedToConnect
): Omit<GangChoice, 'ranked'> {
  if (bids.length < nodes) return { excludedByVersions: 0, excludedByUdp: 0 }
  const [largest = []] = groupsOf(bids, needs)
    .flat()
    .sort((a, b) => b.length - a.length)
  if (largest.length < nodes) return { excludedByVersions: bids.length, excludedByUdp: 0 }
  const sizes = joinTests(bids, failedToConnect).flatMap((test) =>
    joinableGroups(largest, 2, test).map((rows) => rows.length)
  )
  return { excludedByVersions: bids.length - largest.length, excludedByUdp: largest.length - Math.max(1, ...sizes) }
}

/** Groups of bids in which any two can work together, in tiers of falling preference. */
export function compatibleGroups(
  bids: RankedBid[],
  needs: VersionNeeds,
  failedToConnect: FailedToConnect
): RankedBid[][][] {
  const tests = joinTests(bids, failedToConnect)
  return groupsOf(bids, needs).flatMap((groups) =>
    tests.map((test) => groups.flatMap((group) => joinableGroups(group, 2, test)))
  )
}

function groupsOf(bids: RankedBid[], needs: VersionNeeds): RankedBid[][][] {
  const versionsOf = ({ bid }: RankedBid) => bid.versions
  return [...versionGroups(bids, versionsOf, needs), ...crossPythonGroups(bids, versionsOf, needs)]
}
