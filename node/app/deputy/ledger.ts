/** What a deputy must remember about its results across restarts. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import { unlessMissing } from '../../core/disk/missing.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { Count } from '../../core/schema.ts'
import { parseState } from '../../core/state/parse.ts'
import { UncollectedSchema } from '../../deputies/report.ts'

const FILE = 'retention.json'

const ResultSchema = UncollectedSchema.omit({ deletesAt: true }).extend({
  output: z.string(),
  endedAt: Count,
  collectedAt: Count.optional(),
  deletedAt: Count.optional()
})
export type Result = z.infer<typeof ResultSchema>

const LedgerSchema = z.object({
  /** By `keyOf`. A result stays here after its deletion, to explain it. */
  results: z.record(z.string(), ResultSchema),
  /** The keys of results that unfinished work may read. */
  needed: z.array(z.string()),
  /** For each service that may have uploads, the keys of the results that it reads. */
  services: z.record(z.string(), z.array(z.string())).optional(),
  /** Directories without work: copies for `--output`, and the results of removed workloads. */
  strays: z.record(z.string(), z.object({ seenAt: Count, isCollected: z.boolean() }))
})
export type Ledger = z.infer<typeof LedgerSchema>

/** Changes the ledger in `root`. A damaged one starts again, so that all results count as uncollected. */
export async function withLedger<T>(
  root: string,
  change: (ledger: Ledger, save: () => Promise<void>) => Promise<T>
): Promise<T> {
  const file = join(root, FILE)
  const bytes = await readFile(file).catch(unlessMissing)
  const ledger = (bytes && parseState<Ledger>(bytes, LedgerSchema)) ?? { results: {}, needed: [], strays: {} }
  let saved = JSON.stringify(ledger)
  const save = async (): Promise<void> => {
    const text = JSON.stringify(ledger)
    if (text !== saved) await replaceFile(file, text)
    saved = text
  }
  const value = await change(ledger, save)
  await save()
  return value
}
