/** Converts the state and the journal of each map, and gives it an account in the cost ledger. */
import { basename, dirname, join } from 'node:path'
import * as z from 'zod'
import type { JobId } from '../../../protocol/messages/messages.ts'
import { storedJson } from '../../core/store/database.ts'
import { tryParseJson } from '../../core/text/json.ts'
import type { Cost } from '../costs/job-cost.ts'
import { seedAccount } from './costs.ts'
import type { Migration } from './migration.ts'
import { JobWithContents, moveContentsIntoJob } from './workloads-contents.ts'
import { convertJournal, convertState, workloadDirs } from './workloads-files.ts'

/** The map's own estimate, which is the only record of its cost up to 0.5.0. `spentMicro` is in credits. */
const Estimate = z.object({
  spentMicro: z.number(),
  money: z.array(z.object({ currency: z.string(), spentMicro: z.number() })).optional()
})
type Estimate = z.infer<typeof Estimate>

const StoredMap = JobWithContents.extend({ identity: z.string().optional(), end: Estimate.optional() })

const SpentLine = z.tuple([z.literal('spent'), z.number(), z.record(z.string(), z.number()).optional()])
/** Each entry is the outcome of a piece, and begins with the piece's key and its exit code. */
const OutcomesLine = z.array(z.tuple([z.string(), z.number()], z.unknown()))
const FILES_INDEX = 7
const OWNER_INDEX = 8

export async function convertMaps(migration: Migration): Promise<void> {
  for (const dir of await workloadDirs(join(migration.dataDir, 'maps'))) {
    const map = await convertState(dir, 'map.json', StoredMap, (stored) => {
      moveContentsIntoJob(stored)
      // 0.3.0 recorded none. Such a map resumes, but matches no new submission.
      stored.identity ??= ''
    })
    const journaled = await convertMapJournal(dir)
    if (map === undefined) continue
    const name = basename(dir)
    const running = map.end === undefined ? await jobsOf(migration, name) : []
    await seedAccount(migration, `map/${name}`, costsOf(map.end ?? journaled), running)
  }
}

/**
 * In 0.3.0, a result with files had no ID, and `redo-files` reopened all such pieces.
 * @returns the last estimate in the journal
 */
async function convertMapJournal(dir: string): Promise<Estimate> {
  let estimate: Estimate = { spentMicro: 0 }
  const doneWithFiles = new Set<string>()
  await convertJournal(dir, (line, lineIndex) => {
    if (line === '["redo-files"]') {
      const redone = [...doneWithFiles].map((key) => JSON.stringify(['redo-piece', key]))
      doneWithFiles.clear()
      return redone
    }
    const value = tryParseJson(line)
    const spent = SpentLine.safeParse(value).data
    if (spent !== undefined) {
      const money = Object.entries(spent[2] ?? {}).map(([currency, spentMicro]) => ({ currency, spentMicro }))
      estimate = { spentMicro: spent[1], money }
    }
    const entries = OutcomesLine.safeParse(value).data
    if (entries === undefined) return [line]
    for (const [entryIndex, entry] of entries.entries()) {
      const [key, exit] = entry
      const hasFiles = entry[FILES_INDEX] !== undefined
      // Later releases used this ID for such a result in their manifest of written files.
      if (hasFiles) entry[OWNER_INDEX] ??= `${lineIndex}:${entryIndex}`
      if (hasFiles && exit === 0) doneWithFiles.add(key)
      else doneWithFiles.delete(key)
    }
    return [JSON.stringify(entries)]
  })
  return estimate
}

function costsOf({ spentMicro, money = [] }: Estimate): Cost[] {
  const inMoney = money.map(({ currency, spentMicro: micro }) => ({ currency, spentMicro: micro }))
  return [...inMoney, { spentMicro }]
    .filter((spent) => spent.spentMicro > 0)
    .map((spent) => ({ ...spent, microPerHour: 0, isEstimate: true }))
}

/** A map's jobs are known by the directory of their logs. */
async function jobsOf({ store }: Migration, name: string): Promise<JobId[]> {
  const jobs: JobId[] = []
  for await (const [job, bytes] of store.jobs.iterator())
    if (dirname(storedJson<{ output: string }>(bytes).output).endsWith(`/map-jobs/${name}`)) jobs.push(job)
  return jobs
}
