/** What a host stores about a deputy. The deputy can write only to `home`, which the host never reads. */
import { join } from 'node:path'
import * as z from 'zod'
import { replaceFileSync } from '../../core/disk/replace-file.ts'
import { Count } from '../../core/schema.ts'
import { readJsonSync } from '../../core/text/json.ts'
import { MandateSchema } from '../../jobs/projects/mandate.ts'
import { DeputyReportSchema } from '../report.ts'

const RecordSchema = z.object({
  network: z.string(),
  /** The user sends it with each request, so one of another release may be dropped. */
  mandate: MandateSchema.optional().catch(undefined),
  createdAt: Count,
  contactAt: Count,
  workAt: Count,
  /** When the host last ran, to within an hour. */
  reviewedAt: Count.optional(),
  /** Set after an outage of the host. Until then, nothing is deleted for its age. */
  keepsUntil: Count.optional(),
  /** Set from its start until it stops for being idle, so that it returns after a crash or a restart. */
  isActive: z.boolean(),
  /** Set while it is being deleted. */
  isRemoved: z.boolean().optional(),
  /** The owner of the files in `home`. */
  uid: Count.optional(),
  /** The port of this machine that it has taken. */
  port: Count.optional(),
  usedBytes: Count,
  report: DeputyReportSchema.optional().catch(undefined)
})
export type DeputyRecord = z.infer<typeof RecordSchema>

export function pathsIn(folder: string): Record<'record' | 'home' | 'log', string> {
  return { record: join(folder, 'record.json'), home: join(folder, 'home'), log: join(folder, 'log') }
}

/** A missing or damaged record costs no results: the deputy starts again at its user's next contact. */
export function readRecord(folder: string, network: string, now: number): DeputyRecord {
  const saved = RecordSchema.safeParse(readJsonSync(pathsIn(folder).record)).data
  return saved ?? { network, createdAt: now, contactAt: now, workAt: now, isActive: true, usedBytes: 0 }
}

export function writeRecord(folder: string, record: DeputyRecord): void {
  replaceFileSync(pathsIn(folder).record, JSON.stringify(record))
}
