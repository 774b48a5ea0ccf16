/** Explains why a model cannot be split by layers across the bids from the user's own machines and friends. */
import { gpuMib, MAX_SPLIT_NODES, modelMib } from '../fit/split.ts'
import type { ReceivedBid } from './bid.ts'
import type { Shortfall } from './funnel.ts'
import { capacitiesOf, chooseSplit, largestFirst, layoutOf, type SplitModel } from './split.ts'

/** @param isTooExpensive whether only the price limit prevents a split */
export function shortfallOf(model: SplitModel, bids: readonly ReceivedBid[], isTooExpensive: boolean): Shortfall {
  const ignoringDisk = { ...model, modelBytes: 0, otherBytes: 0 }
  if (chooseSplit(ignoringDisk, bids) !== undefined) {
    const why = isTooExpensive
      ? 'together they cost more than --max-price or the budget allows'
      : describeObstacle(model, bids)
    return { lackingMib: 0, why: `your and your friends' GPUs could hold the model, but ${why}` }
  }
  const largest = largestFirst(bids).slice(0, MAX_SPLIT_NODES)
  const sizes = largest.map(({ bid }) => gpuMib(bid.units))
  const usableMib = sizes.reduce((sum, mib) => sum + Math.max(0, mib - model.memberMib), 0)
  const layersThatFit = capacitiesOf(ignoringDisk, largest).reduce((sum, layers) => sum + layers, 0)
  // A layer cannot be divided, so more may be missing than the sums show.
  const lackingMib = Math.ceil(
    Math.max(modelMib(model) - usableMib, Math.max(1, model.layers - layersThatFit) * model.layerMib)
  )
  const fits = model.smaller
    ?.toSorted((a, b) => b.totalMib - a.totalMib)
    .find(({ totalMib }) =>
      largest.some((_, at) => layoutOf(scaleModel(ignoringDisk, totalMib), largest.slice(0, at + 1)))
    )?.label
  const have = sizes.length === 0 ? 'no GPU' : `${sizes.map(gb).join(' + ')} GB`
  const advice =
    sizes.length === MAX_SPLIT_NODES
      ? `a split has at most ${MAX_SPLIT_NODES} providers`
      : 'strangers take no part, so add a friend with a GPU, or choose a smaller model'
  const why = `${gb(lackingMib)} GB of GPU memory are missing to split the model: you and your friends offer ${have}`
  return {
    lackingMib,
    ...(fits !== undefined && { fits }),
    why: `${why}; ${fits === undefined ? advice : `${fits} would fit`}`
  }
}

function describeObstacle(model: SplitModel, bids: readonly ReceivedBid[]): string {
  if (chooseSplit(model, bids) !== undefined) return 'they cannot connect to each other, or share no Python version'
  const storageRule = model.firstHasData ? 'one of them must store all' : 'each must store its share'
  return `${storageRule} of its ${gb(model.modelBytes / 1024 / 1024)} GB: free disk space there, or raise --blob-cache`
}

function scaleModel(model: SplitModel, totalMib: number): SplitModel {
  const factor = totalMib / modelMib(model)
  return {
    ...model,
    layerMib: model.layerMib * factor,
    firstMib: model.firstMib * factor,
    lastMib: model.lastMib * factor
  }
}

function gb(mib: number): number {
  return Math.ceil(mib / 102.4) / 10
}
