/** Writes and restores backups for tests, with a cheap key derivation. */
import { loadConfig } from '../../core/config/index.ts'
import { type BackupOptions, type BackupReport, writeBackup } from './backup.ts'
import { restoreBackup, type RestoreOptions, type RestoreReport } from './restore.ts'
import { findSource } from './source.ts'

export const PASSPHRASE = 'correct hörse battery'
export const WORK_FACTOR = 4

export async function backUp(dataDir: string, file: string, more: Partial<BackupOptions> = {}): Promise<BackupReport> {
  const source = await findSource(loadConfig({ dataDir }, {}))
  const signal = AbortSignal.timeout(120_000)
  return await writeBackup({ source, file, passphrase: PASSPHRASE, signal, workFactor: WORK_FACTOR, ...more })
}

export async function restore(
  file: string,
  dataDir: string,
  more: Partial<RestoreOptions> = {}
): Promise<RestoreReport> {
  return await restoreBackup({ file, dataDir, passphrase: PASSPHRASE, signal: AbortSignal.timeout(120_000), ...more })
}
