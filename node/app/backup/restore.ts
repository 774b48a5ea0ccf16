/** Restores a backup into a data directory that has no node. The restored node waits for its owner's confirmation. */
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { readConfigFile } from '../../core/config/file.ts'
import { configFileOf } from '../../core/config/paths.ts'
import { hasRootSettings } from '../../core/config/root-settings.ts'
import { isDiskFull } from '../../core/disk/disk-space.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { recoverAll } from '../../core/state/last-good.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { restoredMarkerFile, restoringFolder } from '../../core/disk/restored.ts'
import { checkDisk } from '../../core/disk/unwritable.ts'
import { createDatabase, type Database, section, SectionName } from '../../core/store/database.ts'
import { entryOfLine } from '../../core/store/dump.ts'
import { storeFolder } from '../../core/store/errors.ts'
import { readJson } from '../../core/text/json.ts'
import { ArchiveScan } from '../../files/archive/inspect.ts'
import { KEY_FILE } from '../../files/archive/node-folder.ts'
import { readEntries, type TarEntry } from '../../files/archive/read-tar.ts'
import { EntryWriter } from '../../files/archive/write-entries.ts'
import { decompressZstd } from '../../files/archive/zstd.ts'
import { realPathOf } from '../../files/data/disk-files.ts'
import { DataLibrary } from '../../files/data/library.ts'
import { noteGap } from '../../jobs/audit/trail.ts'
import { isRoot } from '../../machine/privileged/host/user.ts'
import { markConfined } from '../setup/confinement.ts'
import { checkEncrypted, decrypt } from './encryption.ts'
import {
  BackupError,
  damagedBackupError,
  notABackupError,
  type Manifest,
  MANIFEST_PATH,
  type OnProgress,
  readManifest,
  STORE_PREFIX
} from './format.ts'
import { isStateFile, type Move, relocateJson, relocateKey } from './relocation.ts'
import { restoreSettings } from './settings.ts'
import { checkVacant, withStaging } from './staging.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'

const WORKLOAD_FILE = /^(?:services|studies|maps|steps)\/([^/]+)\/(service|study|map|steps)\.json$/

export interface RestoreOptions {
  file: string
  /** An absolute path. */
  dataDir: string
  passphrase: string
  signal: AbortSignal
  onProgress?: OnProgress
}

export interface RestoreReport extends Pick<Manifest, 'peer' | 'host' | 'createdAt' | 'version'> {
  dataDir: string
  workloads: Array<{ kind: string; name: string }>
  warnings: string[]
}

/**
 * Runs the checks that need no passphrase.
 * @throws BackupError
 */
export async function checkRestore(dataDir: string, file: string): Promise<void> {
  await checkEncrypted(file)
  // Refuse the directory of a confined node (one whose settings root owns). It could fake an interrupted restore, and
  // so control the list of files that the rollback deletes.
  if (hasRootSettings(dataDir))
    throw new BackupError(
      'ERR_BACKUP_OCCUPIED',
      `${dataDir} already has a confined node, so nothing was restored: choose another directory with --data-dir`
    )
  // Skip the remaining checks for now: the leftovers of an interrupted restore may be what fills the disk, and they are
  // removed first.
  if (existsSync(restoringFolder(dataDir))) return
  await checkVacant(dataDir)
  checkDisk(dataDir)
}

/** @throws BackupError, or the signal's abort reason. In both cases the data directory is unchanged. */
export async function restoreBackup(options: RestoreOptions): Promise<RestoreReport> {
  const { file, dataDir, signal } = options
  await checkRestore(dataDir, file)
  try {
    const report = await withStaging(dataDir, async (dir) => await restoreInto(dir, options))
    // The restored files were written by a confined node, so mark this directory as confined too.
    if (isRoot() && readConfigFile(configFileOf(dataDir))['confine'] === true) markConfined(dataDir)
    return report
  } catch (cause) {
    signal.throwIfAborted()
    if (!isDiskFull(cause)) throw cause
    const advice = 'free some space, or choose another directory with --data-dir'
    throw new BackupError('ERR_DISK_FULL', `the disk of ${dataDir} is full, so nothing was restored: ${advice}`, {
      cause
    })
  }
}

async function restoreInto(dir: string, options: RestoreOptions): Promise<RestoreReport> {
  const { file, dataDir, signal } = options
  await makeFolder(storeFolder(dir), 0o700)
  await using db = createDatabase(storeFolder(dir))
  await db.open()
  const { manifest, paths } = await unpack(dir, db, options)
  if (!paths.includes(KEY_FILE)) throw damagedBackupError(file)
  const warnings = restoreSettings(dir, manifest)
  for (const path of new Set(['config.json', ...paths.filter(isStateFile)])) {
    const bytes = await readFile(join(dir, path))
    const relocated = relocateJson(bytes, { from: manifest.dataDir, to: dataDir })
    if (relocated !== bytes) await replaceFile(join(dir, path), relocated)
  }
  recoverAll(dir)
  const { peer, host, createdAt, version } = manifest
  await replaceFile(restoredMarkerFile(dir), `${JSON.stringify({ host, createdAt })}\n`)
  await noteGap(section(db, SectionName.audit), { fromAt: createdAt, untilAt: Date.now() })

  const isMissing = (path: string): boolean => !isWithin(path, dataDir) && !existsSync(path)
  const library = new DataLibrary(section(db, SectionName.data))
  await library.open()
  for (const { name, path, only } of library.names()) {
    if (!isMissing(path)) continue
    const affected = only === undefined ? 'the audit trail' : `its rule (only ${only})`
    const advice = `copy them to ${path}, or make that a symbolic link to them; otherwise ${affected} can miss them`
    warnings.push(`the files of dataset ${name} are not on this machine: ${advice}`)
  }
  const workloads: RestoreReport['workloads'] = []
  for (const path of paths) {
    const [, name, storedKind = ''] = WORKLOAD_FILE.exec(path) ?? []
    if (name === undefined) continue
    const kind = storedKind === 'steps' ? 'pipeline' : storedKind
    workloads.push({ kind, name })
    const output = (await readJson<{ output?: string }>(join(dir, path)))?.output
    if (output !== undefined && isMissing(output))
      warnings.push(`the results of ${kind} ${name} are not on this machine: copy them to ${output}`)
  }
  signal.throwIfAborted()
  return { dataDir, peer, host, createdAt, version, workloads, warnings }
}

/** Extracts the entire backup. `paths` lists its regular files. */
async function unpack(
  dir: string,
  db: Database,
  { file, dataDir, passphrase, signal, onProgress }: RestoreOptions
): Promise<{ manifest: Manifest; paths: string[] }> {
  const scan = new ArchiveScan(Infinity, 'refuse')
  const writer = new EntryWriter(dir, false, true)
  let manifest: Manifest | undefined
  const extractEntry = async (entry: TarEntry): Promise<void> => {
    if (manifest === undefined) {
      if (entry.path !== MANIFEST_PATH) throw notABackupError(file)
      manifest = readManifest(await text(entry.content()), file)
    } else if (entry.path.startsWith(STORE_PREFIX)) {
      await loadPart(db, await text(entry.content()), {
        from: manifest.dataDir,
        to: dataDir,
        real: { from: manifest.realDataDir ?? manifest.dataDir, to: await realPathOf(dataDir) }
      })
    } else {
      scan.add(entry)
      await writer.add({ ...entry, mode: (entry.mode & 0o755) | 0o400 })
      if (entry.mtime !== undefined) await writer.setTime(entry.path, entry.mtime)
    }
  }
  async function* archive(): AsyncGenerator<Buffer> {
    for await (const chunk of decompressZstd({ chunkSize: 256 * 1024 })(decrypt(file, passphrase, onProgress))) {
      signal.throwIfAborted()
      yield chunk
    }
  }
  await readEntries(archive(), Infinity, extractEntry).catch((error: unknown) => {
    throw manifest !== undefined || error instanceof BackupError ? error : notABackupError(file)
  })
  if (manifest === undefined) throw notABackupError(file)
  return { manifest, paths: scan.contents.entries.filter(({ type }) => type === 'file').map(({ path }) => path) }
}

async function loadPart(db: Database, lines: string, move: Move): Promise<void> {
  const entries = lines.trimEnd().split('\n').map(entryOfLine)
  await db.batch(
    entries.map(([key, value]) => ({ type: 'put', key: relocateKey(key, move), value: relocateJson(value, move) }))
  )
}
