/** Converts a data directory of any release to today's shapes, before a starting node reads it. */
import { completeTrail } from './audit.ts'
import { wakeDeputies } from './deputies.ts'
import { convertHistory } from './history.ts'
import { convertJournal } from './journal.ts'
import type { Migration, Step } from './migration.ts'
import { convertOutputs } from './outputs.ts'
import { convertTokens } from './peers.ts'
import { indexReceipts } from './receipts.ts'
import { convertSchedules } from './schedules.ts'
import { convertKeptResults, removeUnmarkedLogins } from './workloads-caches.ts'
import { convertWorkloads } from './workloads.ts'

/** In order, each with the store version that it leads to. The last is `STORE_VERSION`. */
const MIGRATIONS: ReadonlyArray<{ version: number; steps: readonly Step[] }> = [
  {
    version: 4,
    steps: [
      indexReceipts,
      convertJournal,
      convertHistory,
      convertOutputs,
      completeTrail,
      convertTokens,
      convertWorkloads,
      convertSchedules,
      convertKeptResults,
      wakeDeputies,
      removeUnmarkedLogins
    ]
  }
]

const SLOW_AFTER_MS = 2000

/** @param onSlow tells the owner why the start takes long. 100,000 jobs take about 15 s */
export async function migrate(migration: Migration, onSlow?: (notice: string) => void): Promise<void> {
  const { store } = migration
  const dataVersion = await store.dataVersion()
  const pending = MIGRATIONS.filter(({ version }) => version > dataVersion)
  if (pending.length === 0) return
  const notice = `converting ${migration.dataDir} for this release; with many jobs, that can take minutes, once`
  using _ = setTimeout(() => onSlow?.(notice), SLOW_AFTER_MS)
  // From here on, the release that wrote the data could misread it.
  await store.setDataVersion(dataVersion)
  for (const { version, steps } of pending) {
    for (const step of steps) await step(migration)
    await store.setDataVersion(version)
  }
}
