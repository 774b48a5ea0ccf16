/**
 * Simulates a map in virtual time on ten providers, of which three are lost and one is ten times slower. The result is
 * its duration divided by the duration on the six healthy providers alone.
 */
import { type MapWorld, simulateMap } from '../../../protocol/map/_simulate.ts'
import type { Bench } from '../bench.ts'

const PIECES = 10_000
/** The approximate time to detect that a provider was killed. */
const LOSS_DETECTION_MS = 20_000

export const bench: Bench = {
  measurements: [{ name: 'map_losses_over_rest', unit: 'x', goal: 1.25, better: 'less' }],
  run: async () => {
    const healthy = Array.from({ length: 6 }, (_, at) => ({ provider: `p${at}` }))
    const slow = { provider: 'slow', slowness: 10 }
    // These are lost early, so they contribute little work.
    const lost = [2_000, 4_000, 6_000].map((diesAtMs, at) => ({
      provider: `lost${at}`,
      diesAtMs,
      noticedMs: LOSS_DETECTION_MS
    }))
    const timeOf = (workers: MapWorld['workers'], pieceMs: number): number =>
      simulateMap({ pieces: PIECES / (pieceMs / 100), pieceMs: () => pieceMs, workers }).endMs
    const runs = [100, 1_000, 10_000].map((ms) => timeOf([...healthy, slow, ...lost], ms) / timeOf(healthy, ms))
    return { map_losses_over_rest: runs }
  }
}
