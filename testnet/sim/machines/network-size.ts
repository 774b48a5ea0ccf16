/** Estimates the size of the network as a node does: from the distance of its nearest neighbours in the DHT. */
import { estimateNodes } from '../../../protocol/market/answers.ts'

/** The number of nearest neighbours that a node knows: kad-dht's bucket size. */
const NEIGHBOUR_COUNT = 20
const ID_SPACE_SIZE = 4_294_967_296

/** @param isRoutable whether a node would be in a routing table: it is online and serves the DHT */
export function estimateNetworkSize(ids: Uint32Array, node: number, isRoutable: (node: number) => boolean): number {
  const ownId = ids[node] as number
  const nearest = new Float64Array(NEIGHBOUR_COUNT).fill(Infinity)
  let insertedCount = 0
  for (let other = 0; other < ids.length; other++) {
    const distance = ((ids[other] as number) ^ ownId) >>> 0
    if (distance >= (nearest[NEIGHBOUR_COUNT - 1] as number) || other === node || !isRoutable(other)) continue
    insertedCount++
    let index = NEIGHBOUR_COUNT - 1
    for (; index > 0 && (nearest[index - 1] as number) > distance; index--)
      nearest[index] = nearest[index - 1] as number
    nearest[index] = distance
  }
  return insertedCount < NEIGHBOUR_COUNT
    ? insertedCount + 1
    : estimateNodes(NEIGHBOUR_COUNT, ((nearest[NEIGHBOUR_COUNT - 1] as number) + 1) / ID_SPACE_SIZE)
}
