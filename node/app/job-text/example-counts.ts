/** The example counts of `swarm finetune`, for the summary and `--json`. */
import type { JobResult, JobView } from '../../jobs/job.ts'
import type { ExampleCounts } from '../../workloads/fine-tuning/example-counts.ts'
import { isFinetune } from '../submit/job/recipe.ts'
import { type Sink, warn } from '../terminal/output.ts'

export async function exampleCounts(view: JobView, result?: JobResult): Promise<ExampleCounts | undefined> {
  if (result === undefined || !isFinetune(view)) return undefined
  // Imported lazily, so that other jobs do not load its schema.
  const { adapterOutput, readResult } = await import('../../workloads/fine-tuning/training-result.ts')
  const output = adapterOutput(result)
  return output === undefined ? undefined : (await readResult(output).catch(() => undefined))?.examples
}

/** @param warnings the sink for warnings, which `--quiet` does not suppress */
export async function printExampleCounts(err: Sink, warnings: Sink, counts: ExampleCounts | undefined): Promise<void> {
  if (counts === undefined) return
  const { countLines } = await import('../../workloads/fine-tuning/example-counts.ts')
  for (const { text, isLossy } of countLines(counts))
    if (isLossy) warn(warnings, `${text}; raise --max-tokens to use long examples whole`)
    else err.line(text)
}
