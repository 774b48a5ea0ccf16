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
  if (!names.includes('CURRENT') && names.some((name) => /\.(log|ldb)$/.test(name)))
    throw damagedStore(dataDir, 'its CURRENT file is missing')
  for (const name of names.filter((each) => /^(\d+\.(log|ldb)|MANIFEST-\d+)$/.test(each))) {
    const isTable = name.endsWith('.ldb')
    if (names.includes(`${name}.reported`)) continue
    if (!(await readFile(join(folder, name)).then(isTable ? isDamagedTable : isDamagedLog, () => false))) continue
    if (name.startsWith('MANIFEST')) throw damagedStore(dataDir, `${name} has an invalid record`)
    noteRecovery(folder, 'dropped')
    if (!isTable) continue
    // LevelDB may abort the process on such a table, so the owner gets the reason first.
    await writeFile(join(folder, `${name}.reported`), '')
    throw damagedStore(dataDir, `${name} has a wrong checksum; the next start tries to continue with what is left`)
  }
}

/** Call once it is open. */
export async function checkContent(db: Database, dataDir: string): Promise<void> {
  const folder = storeFolder(dataDir)
  await checkRules(db, (rules) => {
    const more = rules.length > MAX_NAMED_RULES ? [`each of ${rules.length - MAX_NAMED_RULES} more records`] : []
    for (const rule of [...rules.slice(0, MAX_NAMED_RULES), ...more]) noteRecovery(folder, 'changed', rule)
  })
}
