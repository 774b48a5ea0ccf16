/** Writes a backup. Nothing unencrypted touches the disk, and the file gets its name only when it is complete. */
import { existsSync } from 'node:fs'
import {
  access,
  constants,
  link,
  lstat,
  open,
  readdir,
  readFile,
  realpath,
  rename,
  rm,
  stat,
  writeFile
} from 'node:fs/promises'
import { hostname } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { createZstdCompress, zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import { Header } from 'tar/header'
import { SwarmError } from '../../../protocol/errors.ts'
import { isDiskFull } from '../../core/disk/disk-space.ts'
import { isAlive } from '../../core/disk/file-lock.ts'
import { isLinkUnsupported } from '../../core/disk/hard-link.ts'
import { checkNotRestoring, restoringFolder } from '../../core/disk/restored.ts'
import { syncToDisk } from '../../core/disk/sync.ts'
import { swarmVersion } from '../../core/installation.ts'
import { entryOfLine } from '../../core/store/dump.ts'
import { STORE_VERSION, VERSION_DUMP_KEY } from '../../core/store/version.ts'
import { isNodeFileName } from '../../core/state/node-files.ts'
import { KEY_FILE } from '../../files/archive/node-folder.ts'
import type { SelectedEntry } from '../../files/archive/select.ts'
import { BLOCK_BYTES } from '../../files/archive/tar-header.ts'
import { writeEntries } from '../../files/archive/write-tar.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { loadOrCreateIdentity } from '../../network/p2p/identity.ts'
import { EVENT_LOG, ownBlobDigest, selectFiles, ignoreMissingFile } from './contents.ts'
import { encrypt } from './encryption.ts'
import { realPathOf } from '../../files/data/disk-files.ts'
import { BackupError, FORMAT_VERSION, type Manifest, MANIFEST_PATH, type OnProgress, STORE_PREFIX } from './format.ts'
import { Redaction } from './redaction.ts'
import { unsavedSettings } from './settings.ts'
import { type BackupSource, dumpParts } from './source.ts'
import { hasRootSettings } from '../../core/config/root-settings.ts'
import { readSavedSettings } from '../../core/config/file.ts'
import { configFileOf } from '../../core/config/paths.ts'

export interface BackupOptions {
  source: BackupSource
  /** An absolute path. */
  file: string
  passphrase: string
  signal: AbortSignal
  onProgress?: OnProgress
  /** For tests: see `encrypt`. */
  workFactor?: number
}

export interface BackupReport extends Pick<Manifest, 'peer' | 'createdAt'> {
  file: string
  sizeBytes: number
  warnings: string[]
}

/**
 * Runs the checks that need no passphrase.
 * @throws BackupError
 */
export async function checkBackup(dataDir: string, file: string): Promise<void> {
  checkNotRestoring(dataDir)
  if (!existsSync(join(dataDir, KEY_FILE)))
    throw new BackupError(
      'ERR_BACKUP_NO_NODE',
      `there is no node in ${dataDir}: name its data directory with --data-dir`
    )
  await checkAbsent(file)
  await access(`${dirname(file)}/`, constants.W_OK).catch((cause: Error) => {
    throw new BackupError('ERR_BACKUP_FILE', `cannot write ${file} (${cause.message}): choose another directory`)
  })
  if (isWithin(await realpath(dirname(file)), await realpath(dataDir)))
    throw new BackupError('ERR_BACKUP_FILE', `${file} is inside the data directory: choose a place outside of it`)
}

async function checkAbsent(file: string): Promise<void> {
  if ((await lstat(file).catch(() => undefined)) !== undefined)
    throw new BackupError('ERR_BACKUP_EXISTS', `${file} already exists: choose another name for the backup`)
}

/** @throws BackupError, or the signal's abort reason. In both cases no file is left behind. */
export async function writeBackup(options: BackupOptions): Promise<BackupReport> {
  const { source, file, passphrase, signal, workFactor } = options
  const { dataDir } = source
  await checkBackup(dataDir, file)
  await removeAbandonedParts(file)
  const warnings: string[] = []
  const { peer } = loadOrCreateIdentity(join(dataDir, KEY_FILE))
  const manifest: Omit<Manifest, 'storeVersion'> = {
    format: FORMAT_VERSION,
    version: swarmVersion(),
    peer,
    host: hostname(),
    createdAt: Date.now(),
    dataDir,
    realDataDir: await realPathOf(dataDir),
    settings: unsavedSettings(source.settings, warnings)
  }
  const partFile = `${file}.${process.pid}.part`
  try {
    await using archive = generateArchive(manifest, options, warnings)
    await using handle = await open(partFile, 'wx', 0o600)
    const write = async (compressed: AsyncIterable<Buffer>): Promise<void> =>
      await writeFile(handle, encrypt(compressed, passphrase, workFactor))
    await pipeline(archive, createZstdCompress(), write, { signal })
    await handle.sync()
    await moveIntoPlace(partFile, file)
  } catch (cause) {
    signal.throwIfAborted()
    if (cause instanceof SwarmError || !isDiskFull(cause)) throw cause
    const message = `the disk of ${file} is full, so no backup was written: free some space, or choose another disk`
    throw new BackupError('ERR_DISK_FULL', message, { cause })
  } finally {
    await rm(partFile, { force: true })
  }
  await syncToDisk(dirname(file))
  return { file, sizeBytes: (await stat(file)).size, peer, createdAt: manifest.createdAt, warnings }
}

/**
 * Prefers a hard link, which unlike a rename never overwrites a file created in the meantime. Falls back to a rename on
 * file systems without hard links, such as USB sticks.
 */
async function moveIntoPlace(partFile: string, file: string): Promise<void> {
  await link(partFile, file).catch(async (error: unknown) => {
    await checkAbsent(file)
    if (!isLinkUnsupported(error)) throw error
    await rename(partFile, file)
  })
}

/** Removes the `.part` files left by backup processes that were killed. */
async function removeAbandonedParts(file: string): Promise<void> {
  for (const name of await readdir(dirname(file)).catch(() => [])) {
    const [, targetName, pid] = /^(.*)\.(\d+)\.part$/.exec(name) ?? []
    if (targetName === basename(file) && (Number(pid) === process.pid || !isAlive(Number(pid))))
      await rm(join(dirname(file), name), { force: true })
  }
}

/**
 * Yields the tar archive. The store is dumped first: a node writes a file before the record that refers to it, so no
 * record in the dump points to a missing file.
 */
async function* generateArchive(
  manifest: Omit<Manifest, 'storeVersion'>,
  { source, signal, onProgress }: BackupOptions,
  warnings: string[]
): AsyncGenerator<Buffer> {
  // The manifest must be the first entry, and it includes the store version. Dump parts are buffered, compressed, until
  // the version key has been read.
  const bufferedParts: Buffer[] = []
  let dumpedVersion: number | undefined
  function* flushWithManifest(storeVersion: number): Generator<Buffer> {
    yield tarEntry(MANIFEST_PATH, Buffer.from(`${JSON.stringify({ ...manifest, storeVersion }, null, 2)}\n`))
    for (const part of bufferedParts.splice(0)) yield zstdDecompressSync(part)
  }
  const { dataDir, peer } = manifest
  const redaction = new Redaction(peer, dataDir)
  const ownBlobs = new Set<string>()
  let partCount = 0
  let doneBytes = 0
  for await (const lines of redaction.store(dumpParts(source.dump(signal)))) {
    for (const [key, value] of lines.map(entryOfLine)) {
      const digest = ownBlobDigest(key)
      if (digest !== undefined) ownBlobs.add(digest)
      if (key !== VERSION_DUMP_KEY) continue
      dumpedVersion = Number(value.toString())
      yield* flushWithManifest(dumpedVersion)
    }
    const content = Buffer.from(`${lines.join('\n')}\n`)
    const part = tarEntry(`${STORE_PREFIX}${String(++partCount).padStart(6, '0')}.ndjson`, content)
    if (dumpedVersion === undefined) bufferedParts.push(zstdCompressSync(part))
    else yield part
    doneBytes += content.length
    onProgress?.(doneBytes)
  }
  if (dumpedVersion === undefined) yield* flushWithManifest(STORE_VERSION)
  // Paths to exclude from the backup.
  const without = source.settings
    .filter(({ key }) => key === 'environmentsDir' || key === 'eventLog')
    .map(({ value }) => value)
  if (hasRootSettings(dataDir)) {
    // A confined node's settings are kept in a root-owned file. The restored node imports config.json on its first
    // start, so back up those settings instead of the config.json that the confined node could write.
    const file = configFileOf(dataDir)
    without.push(file, join(dataDir, 'last-good', basename(file)), restoringFolder(dataDir))
    yield tarEntry(basename(file), Buffer.from(`${JSON.stringify(readSavedSettings(file), null, 2)}\n`))
  }
  const entries = await selectFiles({ dataDir, peer, ownBlobs, without, warnings })
  const initialFingerprint = await fingerprintPrograms(dataDir, entries)
  const totalBytes = entries.reduce((sum, { sizeBytes }) => sum + sizeBytes, doneBytes)
  for (const entry of entries) {
    const endBytes = doneBytes + entry.sizeBytes
    for await (const chunk of fileEntry(dataDir, entry, redaction)) {
      yield chunk
      doneBytes = Math.min(endBytes, doneBytes + chunk.length)
      onProgress?.(doneBytes, totalBytes)
    }
    doneBytes = endBytes
  }
  if ((await fingerprintPrograms(dataDir, entries)) !== initialFingerprint) {
    const message = 'a workload was updated or removed meanwhile, so no backup was written: repeat the command'
    throw new BackupError('ERR_BACKUP_INCOMPLETE', message)
  }
  yield Buffer.alloc(2 * BLOCK_BYTES)
}

/**
 * Fingerprints the workloads' program archives, to detect a change during the backup. A program and its state, which
 * says who may see it, are replaced together, so a backup must not mix versions.
 */
async function fingerprintPrograms(dataDir: string, entries: readonly SelectedEntry[]): Promise<string> {
  const programs = entries.filter(({ path }) => basename(path) === 'program.tar.zst')
  const stats = await Promise.all(
    programs.map(async ({ path }) => await stat(join(dataDir, path)).catch(ignoreMissingFile))
  )
  return stats.map((info) => `${info?.ino} ${info?.size} ${info?.mtimeMs}`).join()
}

/**
 * Yields the tar entry of one file. The node only replaces files atomically or appends to them, so each copy is
 * crash-consistent.
 */
async function* fileEntry(dataDir: string, entry: SelectedEntry, redaction: Redaction): AsyncGenerator<Buffer> {
  const { path, type } = entry
  if (type === 'file' && EVENT_LOG.test(path)) {
    const log = await readFile(join(dataDir, path), 'utf8').catch(ignoreMissingFile)
    if (log !== undefined) yield tarEntry(path, Buffer.from(redaction.eventLog(log)))
    return
  }
  const info =
    type === 'file' && isNodeFileName(path) ? await lstat(join(dataDir, path)).catch(ignoreMissingFile) : undefined
  if (info?.isSymbolicLink() === true) yield tarEntry(path, await readFile(join(dataDir, path)))
  else yield* writeEntries(dataDir, [entry], { files: 0, bytes: 0, leftOut: [] }, true)
}

function tarEntry(path: string, content: Buffer): Buffer {
  const entry = Buffer.alloc((1 + Math.ceil(content.length / BLOCK_BYTES)) * BLOCK_BYTES)
  new Header({ path, type: 'File', mode: 0o600, size: content.length, mtime: new Date(), uid: 0, gid: 0 }).encode(entry)
  content.copy(entry, BLOCK_BYTES)
  return entry
}
