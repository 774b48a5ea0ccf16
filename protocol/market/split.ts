/**
 * Chooses the members of a split (a model divided by layers across providers) from ranked bids, and their ranks and
 * layers (README, section 5.5).
 */
import {
  canHold,
  nonLayerMib,
  gpuMib,
  layerCapacity,
  MAX_SPLIT_NODES,
  modelMib,
  partition,
  type Split,
  type Stage
} from '../fit/split.ts'
import type { ReceivedBid } from './bid.ts'
import { linkBetween, messageMs, type PastLinks } from './links.ts'

const MIB = 1024 * 1024
/** Bounds the search to 781 gangs (sets of members). */
const MAX_CANDIDATES = 12

/** A model, with the size of its dataset and of the job's other datasets. */
export interface SplitModel extends Split {
  modelBytes: number
  otherBytes: number
}

/** Both lists are ordered by rank. */
export interface Layout<Bid> {
  members: Bid[]
  layers: number[]
}

export interface SplitMarket<Bid> {
  links?: PastLinks
  /** The members of the previous split and their layer counts, if this job replaces one. */
  earlier?: readonly Stage[]
  /** Whether these providers can work together. */
  accepts?: (gang: Bid[]) => boolean
}

/**
 * Keeps the previous layout and fills its gaps if possible. Otherwise prefers the fewest providers, then survivors
 * (members of the previous split), then fast links.
 */
export function chooseSplit<Bid extends ReceivedBid>(
  model: SplitModel,
  ranked: readonly Bid[],
  { links = {}, earlier = [], accepts = () => true }: SplitMarket<Bid> = {}
): Layout<Bid> | undefined {
  const survivors = ranked.filter(({ peer }) => earlier.some((stage) => stage.peer === peer))
  const shortlist = [...new Set([...survivors, ...largestFirst(ranked)])].slice(0, MAX_CANDIDATES)
  const candidates = ranked.filter((row) => shortlist.includes(row))
  const bestLayout = (nodes: number, arrange: (gang: Bid[]) => Layout<Bid> | undefined): Layout<Bid> | undefined => {
    const gangs = subsets(candidates, nodes).map((gang) => ({
      gang,
      newcomers: gang.filter((row) => !survivors.includes(row)).length,
      ms: slowestLinkMs(gang, links)
    }))
    for (const { gang } of gangs.sort((a, b) => a.newcomers - b.newcomers || a.ms - b.ms)) {
      const layout = arrange(gang)
      if (layout !== undefined && accepts(gang)) return layout
    }
    return undefined
  }
  const refill = (gang: Bid[]) =>
    survivors.every((row) => gang.includes(row)) ? reusePreviousLayout(model, gang, earlier) : undefined
  let layout = survivors.length === 0 ? undefined : bestLayout(earlier.length, refill)
  for (let nodes = 2; nodes <= MAX_SPLIT_NODES; nodes++)
    layout ??= bestLayout(nodes, (gang) => layoutOf(model, gang, earlier))
  return layout
}

/** A new partition. Survivors keep their ranks and larger GPUs come first, unless only another order fits. */
export function layoutOf<Bid extends ReceivedBid>(
  model: SplitModel,
  gang: Bid[],
  earlier: readonly Stage[] = []
): Layout<Bid> | undefined {
  const keptRanks = (order: Bid[]): number => order.filter(({ peer }, rank) => earlier[rank]?.peer === peer).length
  const members = permutations(largestFirst(gang))
    .sort((a, b) => keptRanks(b) - keptRanks(a))
    .find((order) => canHold(model.layers, capacitiesOf(model, order)))
  return members && { members, layers: partition(model.layers, capacitiesOf(model, members)) }
}

/** Reuses the previous layer counts. Survivors keep their ranks, and newcomers take the vacant ones. */
function reusePreviousLayout<Bid extends ReceivedBid>(
  model: SplitModel,
  gang: Bid[],
  earlier: readonly Stage[]
): Layout<Bid> | undefined {
  const layers = earlier.map((stage) => stage.layers)
  if (layers.reduce((sum, count) => sum + count, 0) !== model.layers) return undefined
  const keepsRank = ({ peer }: Bid, rank: number): boolean =>
    earlier.every((stage, at) => stage.peer !== peer || at === rank)
  const members = permutations(gang).find(
    (order) =>
      order.every(keepsRank) && capacitiesOf(model, order).every((capacity, rank) => capacity >= (layers[rank] ?? 0))
  )
  return members && { members, layers }
}

/** The most layers that each member has the GPU memory and the disk for. */
export function capacitiesOf(model: SplitModel, members: readonly ReceivedBid[]): number[] {
  return members.map(({ bid: { units, dataRoomMib = 0 } }, rank) => {
    let layers = Math.min(model.layers, layerCapacity(model, gpuMib(units), rank, members.length))
    while (layers > 0 && stageBytes(model, layers, rank, members.length) > dataRoomMib * MIB) layers--
    return layers
  })
}

/** The data that a member stores. Its share of the model's files is estimated by its share of the memory. */
export function stageBytes(model: SplitModel, layers: number, rank: number, nodes: number): number {
  const byMemory = (layers * model.layerMib + nonLayerMib(model, rank, nodes)) / modelMib(model)
  const share = rank === 0 && model.firstHasData ? 1 : Math.max(byMemory, layers / model.layers)
  return model.otherBytes + Math.ceil(share * model.modelBytes)
}

/**
 * Sorts by GPU memory, then by peer ID. The same GPUs thus get the same ranks in every job, and find their layers
 * cached on disk.
 */
export function largestFirst<Bid extends ReceivedBid>(bids: readonly Bid[]): Bid[] {
  return bids.toSorted((a, b) => gpuMib(b.bid.units) - gpuMib(a.bid.units) || (a.peer < b.peer ? -1 : 1))
}

function slowestLinkMs(gang: readonly ReceivedBid[], links: PastLinks): number {
  return Math.max(
    ...gang.flatMap((a, at) => gang.slice(0, at).map((b) => messageMs(linkBetween(links, a.peer, b.peer))))
  )
}

function subsets<T>(items: readonly T[], size: number): T[][] {
  if (size === 0) return [[]]
  return items.flatMap((item, at) => subsets(items.slice(at + 1), size - 1).map((rest) => [item, ...rest]))
}

function permutations<T>(items: readonly T[]): T[][] {
  if (items.length === 0) return [[]]
  return items.flatMap((item, at) => permutations(items.toSpliced(at, 1)).map((rest) => [item, ...rest]))
}
