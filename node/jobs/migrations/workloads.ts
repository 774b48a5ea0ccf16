/** Converts maps, pipelines, studies and the records of the OpenAI API. Digests that reruns compare stay as they are. */
import { join } from 'node:path'
import * as z from 'zod'
import { tryParseJson } from '../../core/text/json.ts'
import type { Migration } from './migration.ts'
import { JobWithContents, moveContentsIntoJob } from './workloads-contents.ts'
import { convertJournal, convertState, workloadDirs } from './workloads-files.ts'
import { convertMaps } from './workloads-maps.ts'

const Pipeline = z.object({
  steps: z.array(JobWithContents.extend({ key: z.string(), isStale: z.boolean().optional() }))
})

const StudyLine = z.looseObject({ records: z.array(z.record(z.string(), z.unknown())) })

const Created = z.object({ created_at: z.number() })
const Ordered = z.object({ createdMs: z.number().optional() })

/** Call it after the node's journal was converted. */
export async function convertWorkloads(migration: Migration): Promise<void> {
  const { dataDir } = migration
  await convertMaps(migration)
  for (const dir of await workloadDirs(join(dataDir, 'steps'))) await convertPipeline(dir)
  for (const dir of await workloadDirs(join(dataDir, 'studies'))) await convertJournal(dir, convertStudyLine)
  await addCreationTimes(dataDir)
}

async function convertPipeline(dir: string): Promise<void> {
  await convertState(dir, 'steps.json', Pipeline, ({ steps }) => {
    for (const step of steps) {
      moveContentsIntoJob(step)
      // Its contents had changed by the time it started, so its key does not describe its result.
      if (step.isStale === true) step.key = ''
      delete step.isStale
    }
  })
}

/** Up to 0.6.0, only a sentence showed that the end of its study stopped a trial. A line begins with its time. */
function convertStudyLine(line: string): string[] {
  const start = line.indexOf(' ') + 1
  const entry = StudyLine.safeParse(tryParseJson(line.slice(start))).data
  const stopped = (entry?.records ?? []).filter(
    ({ type, reason, reasonCode }) =>
      (type === 'trial/halted' || type === 'trial/ended') &&
      reasonCode === undefined &&
      String(reason).startsWith('the study ended')
  )
  for (const record of stopped) record['reasonCode'] = 'study-ended'
  return [stopped.length === 0 ? line : line.slice(0, start) + JSON.stringify(entry)]
}

/** Up to 0.3.0, batches, fine-tunings and their files had only OpenAI's time of creation, in seconds. */
async function addCreationTimes(dataDir: string): Promise<void> {
  for (const dir of await workloadDirs(join(dataDir, 'batches')))
    await convertState(dir, 'batch.json', Ordered.extend({ batch: Created }), (record) => {
      record.createdMs ??= record.batch.created_at * 1000
    })
  for (const dir of await workloadDirs(join(dataDir, 'fine-tuning', 'jobs')))
    await convertState(dir, 'job.json', Ordered.extend({ job: Created }), (record) => {
      record.createdMs ??= record.job.created_at * 1000
    })
  for (const dir of await workloadDirs(join(dataDir, 'fine-tuning', 'files')))
    await convertState(dir, 'file.json', Ordered.extend(Created.shape), (record) => {
      record.createdMs ??= record.created_at * 1000
    })
}
