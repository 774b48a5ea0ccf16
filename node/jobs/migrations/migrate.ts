/** Converts a data directory of any release to today's shapes, before a starting node reads it. */
import type { Migration, Step } from './migration.ts'

/** In order, each with the store version that it leads to. The last is `STORE_VERSION`. */
const MIGRATIONS: ReadonlyArray<{ version: number; steps: readonly Step[] }> = [{ version: 4, steps: [] }]

export async function migrate(migration: Migration): Promise<void> {
  const { store } = migration
  const dataVersion = await store.dataVersion()
  const pending = MIGRATIONS.filter(({ version }) => version > dataVersion)
  if (pending.length === 0) return
  // From here on, the release that wrote the data could misread it.
  await store.setDataVersion(dataVersion)
  for (const { version, steps } of pending) {
    for (const step of steps) await step(migration)
    await store.setDataVersion(version)
  }
}
