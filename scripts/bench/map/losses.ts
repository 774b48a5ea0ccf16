/** In virtual time: ten providers, of which three are lost and one is ten times slower, and how long the other six need alone. */
import { type MapWorld, simulateMap } from '../../../protocol/map/_simulate.ts'
import type { Bench } from '../bench.ts'

const PIECES = 10_000
/** A provider that was killed counts as lost after about this time. */
const NOTICED_MS = 20_000

export const bench: Bench = {
  measurements: [{ name: 'map_losses_over_rest', unit: 'x', goal: 1.25, better: 'less' }],
  run: async () => {
    const rest = Array.from({ length: 6 }, (_, at) => ({ provider: `p${at}` }))
    const slow = { provider: 'slow', slowness: 10 }
    // They are lost early, so they help little.
    const lost = [2_000, 4_000, 6_000].map((diesAtMs, at) => ({
      provider: `lost${at}`,
      diesAtMs,
      noticedMs: NOTICED_MS
    }))
    const timeOf = (workers: MapWorld['workers'], pieceMs: number): number =>
      simulateMap({ pieces: PIECES / (pieceMs / 100), pieceMs: () => pieceMs, workers }).endMs
    const runs = [100, 1_000, 10_000].map((ms) => timeOf([...rest, slow, ...lost], ms) / timeOf(rest, ms))
    return { map_losses_over_rest: runs }
  }
}
