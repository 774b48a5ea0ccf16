/** The adapter of a stopped `swarm finetune`, as reported in the summary and in `--json`. */
import { join } from 'node:path'
import type { JobResult, JobView } from '../../jobs/job.ts'
import { shellWord } from '../format/text.ts'
import { type Sink, warn } from '../terminal/output.ts'
import { shortPath } from './summary.ts'
import { isFinetune } from '../submit/job/recipe.ts'

export interface UnfinishedAdapter {
  adapter: string
  step: number
  totalSteps: number
}

export async function unfinishedAdapter(view: JobView, result?: JobResult): Promise<UnfinishedAdapter | undefined> {
  if (result === undefined || !isFinetune(view)) return undefined
  // Imported lazily, so that other jobs do not load its schema.
  const { readUnfinished } = await import('../../workloads/fine-tuning/unfinished.ts')
  for (const { folder } of result.providers) {
    const adapter = join(folder, 'adapter')
    const marker = folder === '' ? undefined : readUnfinished(adapter)
    if (marker !== undefined) return { adapter, step: marker.step, totalSteps: marker.total_steps }
  }
  return undefined
}

export function printUnfinished(err: Sink, job: string, unfinished: UnfinishedAdapter | undefined): void {
  if (unfinished === undefined) return
  const { adapter, step, totalSteps } = unfinished
  const state =
    step < totalSteps
      ? `is unfinished: training stopped after step ${step} of ${totalSteps}`
      : 'is fully trained, but the job ended before it had written its other results'
  warn(err, `${shellWord(shortPath(adapter))} ${state}`)
  err.line(`→ continue it: swarm finetune --resume ${job}`)
}
