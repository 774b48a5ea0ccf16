/** How many examples the training program has used, as its `result.json` reports. */
import * as z from 'zod'

const Count = z.int().nonnegative()
const CountsSchema = z.object({ used: Count, truncated: Count, dropped: Count })
export const ExampleCountsSchema = z.object({ training: CountsSchema, validation: CountsSchema.optional() })
export type ExampleCounts = z.infer<typeof ExampleCountsSchema>

/**
 * One summary line each for the training and validation set. `isLossy` is true if examples were truncated or dropped.
 */
export function countLines(counts: ExampleCounts): Array<{ text: string; isLossy: boolean }> {
  return Object.entries(counts).flatMap(([name, set]) => {
    if (set === undefined) return []
    const text = `${name} examples: ${set.used} used, ${set.truncated} truncated, ${set.dropped} dropped`
    return { text, isLossy: set.truncated + set.dropped > 0 }
  })
}
