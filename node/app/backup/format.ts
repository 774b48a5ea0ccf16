/**
 * A backup is a tar archive, compressed with zstd and encrypted with age. It has the manifest, then a dump of the store in
 * parts, then the files of the data directory under their own names.
 */
import * as z from 'zod'
import { errorsNamed } from '../../../protocol/errors.ts'
import { STORE_VERSION } from '../../core/store/version.ts'
import { tryParseJsonObject } from '../../core/text/json.ts'

export const FORMAT_VERSION = 1
export const MANIFEST_PATH = '.swarm-backup/manifest.json'
export const STORE_PREFIX = '.swarm-backup/store-'

type BackupErrorKind =
  | 'EXISTS'
  | 'FILE'
  | 'FOREIGN'
  | 'PASSPHRASE'
  | 'DAMAGED'
  | 'NEWER'
  | 'NO_NODE'
  | 'OCCUPIED'
  | 'INCOMPLETE'

export class BackupError extends errorsNamed<`ERR_BACKUP_${BackupErrorKind}` | 'ERR_DISK_FULL'>('BackupError') {}

const ManifestSchema = z.object({
  format: z.number(),
  storeVersion: z.number(),
  version: z.string(),
  peer: z.string(),
  host: z.string(),
  createdAt: z.number(),
  dataDir: z.string(),
  /** `dataDir` with symbolic links resolved. */
  realDataDir: z.string().optional(),
  /** Settings from flags and environment variables, which config.json lacks. Null means the default. */
  settings: z.record(z.string(), z.string().nullable())
})
export type Manifest = z.infer<typeof ManifestSchema>

/** `totalBytes` is undefined while it is not known yet. */
export type OnProgress = (doneBytes: number, totalBytes?: number) => void

export function readManifest(text: string, file: string): Manifest {
  const fields = tryParseJsonObject(text)
  if (Number(fields?.['format']) > FORMAT_VERSION || Number(fields?.['storeVersion']) > STORE_VERSION)
    throw new BackupError('ERR_BACKUP_NEWER', `${file} was written by a newer Swarm: run \`swarm update\` first`)
  const { data } = ManifestSchema.safeParse(fields)
  if (data === undefined) throw notABackupError(file)
  return data
}

export function notABackupError(file: string): BackupError {
  return new BackupError('ERR_BACKUP_FOREIGN', `${file} is not a Swarm backup: name a file that \`swarm backup\` wrote`)
}

export function damagedBackupError(file: string, cause?: unknown): BackupError {
  const message = `${file} is truncated or damaged, so nothing was restored: copy it again, or use another backup`
  return new BackupError('ERR_BACKUP_DAMAGED', message, { cause })
}
