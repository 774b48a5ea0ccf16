/**
 * The reference loop of the simulator's benches. It draws random numbers with the simulator's generator and uses them
 * to access memory. A slow or busy machine slows down both the loop and the simulator, so their ratio says more than
 * the speed alone.
 */
import { Purpose, Stream } from '../../../testnet/sim/math/random.ts'

const DRAWS = 4_000_000
const WORDS = 1 << 20

/** Steps of the loop in a second of CPU time. The best of three rounds counts. */
export function loopsPerSecond(): number {
  const table = new Int32Array(WORDS)
  const stream = new Stream(1, Purpose.probe)
  let best = 0
  for (let round = 0; round < 3; round++) {
    const began = process.cpuUsage()
    for (let draw = 0; draw < DRAWS; draw++) {
      const word = stream.uint32()
      table[word & (WORDS - 1)] = (table[(word >>> 11) & (WORDS - 1)] as number) + 1
    }
    const { user, system } = process.cpuUsage(began)
    best = Math.max(best, (DRAWS * 1e6) / (user + system))
  }
  return best
}
