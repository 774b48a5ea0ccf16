/** Checks the Commit messages of attempts that split a model's layers across members. */
import type { Split } from '../fit/split.ts'
import { leaseOf, type Report, type Rule } from './rule.ts'

/** Tolerance for floating-point error. */
const TOLERANCE_MIB = 1e-6

/** I16: two to four members hold all layers, each within the GPU that it granted. */
export function createSplitRule(report: Report): Rule {
  return {
    see({ line, at }) {
      if (line.event !== 'job:committed' || line['split'] === undefined) return
      const { split, layers, gpuMib } = line as unknown as { split: Split; layers: number[]; gpuMib: number[] }
      const counts = gpuMib.map((_, rank) => layers[rank] ?? 0)
      const held = counts.reduce((sum, count) => sum + count, 0)
      if (held !== split.layers || counts.length < 2 || counts.length > 4)
        report('I16', `${leaseOf(line)} has ${held} of ${split.layers} layers on ${counts.length} members`, at)
      for (const [rank, count] of counts.entries()) {
        const firstAndLastMib = (rank === 0 ? split.firstMib : 0) + (rank === counts.length - 1 ? split.lastMib : 0)
        const mib = count * split.layerMib + split.memberMib + firstAndLastMib
        if (count < 1 || mib > (gpuMib[rank] ?? 0) + TOLERANCE_MIB)
          report('I16', `rank ${rank} of ${leaseOf(line)} has ${count} layers: ${mib} of ${gpuMib[rank]} MiB`, at)
      }
    }
  }
}
