/** Finds the damage that LevelDB would pass over in silence. The node then works only with its owner until she confirms. */
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { noteRecovery } from '../state/recoveries.ts'
import { checkRules } from './checksums.ts'
import type { Database } from './database.ts'
import { damagedStore, storeFolder } from './errors.ts'
import { isDamagedLog, isDamagedTable } from './file-damage.ts'

const MAX_NAMED_RULES = 20

/**
 * Call before the database opens, which deletes the evidence.
 * @throws StoreError if opening could delete intact files, or crash
 */
export async function checkFiles(dataDir: string): Promise<void> {
  const folder = storeFolder(dataDir)
  const names = await readdir(folder).catch((): string[] => [])
  const has = (ending: string): boolean => names.some((name) => name.endsWith(ending))
  if (!has('CURRENT') && (has('.log') || has('.ldb'))) throw damagedStore(dataDir, 'its CURRENT file is missing')
  const damaged: string[] = []
  for (const name of names.filter((each) => /^(\d+\.(log|ldb)|MANIFEST-\d+)$/.test(each))) {
    if (names.includes(`${name}.reported`)) continue
    const isDamaged = name.endsWith('.ldb') ? isDamagedTable : isDamagedLog
    if (await readFile(join(folder, name)).then(isDamaged, () => false)) damaged.push(name)
  }
  if (damaged.some((name) => name.startsWith('MANIFEST')))
    throw damagedStore(dataDir, 'its MANIFEST has an invalid record')
  if (damaged.length > 0 || (has('.ldb') && !has('.log'))) noteRecovery(folder, 'dropped')
  // LevelDB may abort the process on a damaged table, so the owner gets the reason first.
  const tables = damaged.filter((name) => name.endsWith('.ldb'))
  for (const name of tables) await writeFile(join(folder, `${name}.reported`), '')
  if (tables.length > 0)
    throw damagedStore(
      dataDir,
      `a wrong checksum in ${tables.join(', ')}; the next start tries to continue with what is left`
    )
}

/** Call once it is open. */
export async function checkContent(db: Database, dataDir: string): Promise<void> {
  const folder = storeFolder(dataDir)
  await checkRules(db, (mismatches) => {
    for (const { rule, isLost } of mismatches.slice(0, MAX_NAMED_RULES))
      noteRecovery(folder, isLost ? 'lost' : 'changed', rule)
    if (mismatches.length > MAX_NAMED_RULES) noteRecovery(folder, 'dropped')
  })
}
