/** Converts what a host stores about deputies. */
import { globSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { convertRecord, type Migration } from './migration.ts'

/**
 * A deputy of 0.8.0 kept every login that it was ever sent. Its host opens none of its files, so an idle deputy starts
 * once more, and deletes them itself.
 */
export async function wakeDeputies({ dataDir }: Pick<Migration, 'dataDir'>): Promise<void> {
  for (const path of globSync('deputies/*/record.json', { cwd: dataDir })) {
    const file = join(dataDir, path)
    const record = convertRecord(await readFile(file), (saved: object) => ({ ...saved, isActive: true }))
    if (record !== undefined) await replaceFile(file, JSON.stringify(record))
  }
}
