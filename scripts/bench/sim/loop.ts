/**
 * The reference loop for the simulator benchmarks. It draws random numbers from the simulator's generator and uses them
 * to access memory. A slow or busy machine slows down both the loop and the simulator, so their ratio is more
 * comparable than the raw speed.
 */
import { Purpose, Stream } from '../../../testnet/sim/math/random.ts'

const DRAWS = 4_000_000
const WORDS = 1 << 20

/** Loop iterations per CPU second, as the best of three rounds. */
export function loopsPerSecond(): number {
  const table = new Int32Array(WORDS)
  const stream = new Stream(1, Purpose.probe)
  let best = 0
  for (let round = 0; round < 3; round++) {
    const startUsage = process.cpuUsage()
    for (let draw = 0; draw < DRAWS; draw++) {
      const word = stream.uint32()
      table[word & (WORDS - 1)] = (table[(word >>> 11) & (WORDS - 1)] as number) + 1
    }
    const { user, system } = process.cpuUsage(startUsage)
    best = Math.max(best, (DRAWS * 1e6) / (user + system))
  }
  return best
}
