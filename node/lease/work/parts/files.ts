/** The private folder of a lease on this host. It has the working directory, the logs and the packed output. */
import { appendFile, chmod, mkdir, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Blob } from '../../../../protocol/messages/messages.ts'
import { Feature } from '../../../../protocol/fit/features.ts'
import { type ArchiveContents, beginScan } from '../../../files/archive/inspect.ts'
import { limitsFor } from '../../../files/archive/limits.ts'
import { packDirectory } from '../../../files/archive/pack.ts'
import { type ArchiveSource, tarStreamOf } from '../../../files/archive/read-tar.ts'
import { moveEntries, unpackArchive } from '../../../files/archive/unpack.ts'
import { hasAbility } from '../../../machine/privileged/abilities.ts'
import type { Privileged } from '../../../machine/privileged/verbs.ts'
import { removeFolder } from '../../../machine/privileged/host/remove-folder.ts'
import { attemptOwner, type BlobStore } from '../../../files/transfer/blobs.ts'
import type { DownloadListeners, TransferClient } from '../../../files/transfer/client.ts'
import { markAsStderr } from '../../../files/logs/log-marks.ts'
import { LOST_NOTE } from '../../../files/transfer/result-notes.ts'
import type { ReceivedUpload, UploadCache } from '../../../files/transfer/upload/cache.ts'
import { type TreeUnpackRequest, unpackedDirIn } from '../../../files/transfer/upload/trees.ts'
import type { LeaseContext } from './context.ts'
import { finalLog } from '../../../files/logs/sparse-log.ts'

/** The minimum download size for measuring bandwidth. Smaller downloads are dominated by round trips. */
const MIN_MEASURED_BYTES = 1 << 20

export interface LeaseFilesOptions
  extends Pick<LeaseContext, 'self' | 'folder' | 'effect' | 'clock' | 'info' | 'emit'> {
  client: TransferClient
  blobs: BlobStore
  privileged: Privileged
  uploadCache?: UploadCache | undefined
}

interface ResultFilesOptions extends Pick<LeaseFilesOptions, 'folder' | 'clock' | 'blobs'> {
  effect: Pick<LeaseContext['effect'], 'job' | 'attempt'>
}

/** The part that a restarted node needs too. */
export class ResultFiles {
  readonly workDir: string
  readonly logDir: string
  readonly rayLog: string
  /** The log that the requester reads: the program's output, or with `--per-node` that of all ranks. */
  readonly programLog: string
  /** With `--per-node`, the output of this member's own process. */
  readonly rankLog: string
  /** The file for the packed output, before it becomes a blob. */
  readonly outputFile: string
  readonly #options: ResultFilesOptions

  constructor(options: ResultFilesOptions) {
    this.#options = options
    this.workDir = join(options.folder, 'work')
    this.logDir = join(options.folder, 'logs')
    this.rayLog = join(this.logDir, 'ray.log')
    this.programLog = join(this.logDir, 'program.log')
    this.rankLog = join(this.logDir, 'rank.log')
    this.outputFile = join(options.folder, 'output.tar.zst')
  }

  /** Keeps the packed output as a blob of the attempt. */
  async keepOutput({ file, sha256, bytes }: { file: string; sha256: string; bytes: number }): Promise<Blob> {
    const blob = { sha256, sizeBytes: bytes }
    await this.#options.blobs.adopt(file, blob, this.#owner, this.#options.clock.wallMs())
    return blob
  }

  /**
   * Stores a placeholder output with the reason why the real one was lost. Otherwise a job could appear to succeed
   * without its results.
   */
  async keepLoss(reason: string): Promise<Blob> {
    const dir = join(this.#options.folder, 'lost')
    await mkdir(dir, { recursive: true })
    await writeFile(join(dir, LOST_NOTE), `${reason}\n`)
    const { file, sha256, sizeBytes: bytes } = await packDirectory(dir, { into: this.#options.folder, isOwn: false })
    return await this.keepOutput({ file, sha256, bytes })
  }

  /** Keeps the program's log as a blob of the attempt. */
  async keepLog(): Promise<Blob> {
    return await this.#options.blobs.copyIn(await finalLog(this.programLog), this.#owner, this.#options.clock.wallMs())
  }

  get #owner(): string {
    return attemptOwner(this.#options.effect.job, this.#options.effect.attempt)
  }

  async remove(): Promise<void> {
    const { folder } = this.#options
    await removeFolder(folder, join(dirname(folder), 'removed'))
  }
}

export class LeaseFiles extends ResultFiles {
  #options: LeaseFilesOptions
  #cacheWorkDir: (() => Promise<void>) | undefined

  /** Lines with which the log of the program begins. */
  readonly notes: string[] = []
  /** Set if the log tells stderr from stdout, which the notes must then stay out of. */
  marksNotes = false

  constructor(options: LeaseFilesOptions) {
    super(options)
    this.#options = options
  }

  async make(): Promise<void> {
    const { folder } = this.#options
    await rm(folder, { recursive: true, force: true })
    await mkdir(folder, { recursive: true, mode: 0o700 })
    await mkdir(this.logDir, { mode: 0o700 })
    await mkdir(this.workDir)
    // The job's user has to read it inside the sandbox. Outside, the folder around it is private.
    await chmod(this.workDir, 0o755)
  }

  /**
   * Downloads, verifies and unpacks the working directory. The folder is mounted in a running sandbox, so it is filled
   * and not replaced. Returns the rate of the download in bytes per second. Undefined if the requester is this node, or
   * if the download was too small or incremental.
   */
  async fetchWork(signal: AbortSignal): Promise<number | undefined> {
    const { folder, effect, client, clock, self } = this.#options
    const { requester, job, attempt, archive: blob } = effect
    if (await this.#patchCachedTree(signal)) return undefined
    const file = join(folder, 'archive')
    const upload = await this.#receiveChanges(file, signal)
    const startMono = clock.monoMs()
    let ms = 1
    let unpacked: ArchiveContents | undefined
    const listeners: DownloadListeners = {
      onBytes: () => (ms = Math.max(1, clock.monoMs() - startMono)),
      read: async (bytes) => {
        unpacked = await this.#unpackWhole(tarStreamOf(bytes), signal)
      }
    }
    // The download keeps the valid parts of an archive rebuilt from the cache, so it fetches only the corrupt parts.
    if (upload?.isComplete !== true)
      await client.fetchBlob({ kind: 'work', job, attempt, blob }, [requester], file, signal, listeners)
    // A download from another node has been verified already.
    if (requester === self) await beginScan(file, { sha256: blob.sha256, ...limitsFor(blob.sizeBytes) })
    const mayCache = upload !== undefined || (requester === self && this.#sketch !== undefined)
    await this.#fillWorkDir({ file, unpacked }, mayCache, signal)
    await upload?.keep().catch(this.#onCacheError)
    await rm(file, { force: true })
    if ((upload?.reusedBytes ?? 0) > 0) return undefined
    return requester === self || blob.sizeBytes < MIN_MEASURED_BYTES ? undefined : (blob.sizeBytes * 1000) / ms
  }

  /**
   * Updates a cached copy of the working directory with the changed files. Returns false if the whole archive is
   * needed.
   */
  async #patchCachedTree(signal: AbortSignal): Promise<boolean> {
    const { folder: scratch, effect } = this.#options
    const { requester, job, attempt, archive, groupList } = effect
    if (groupList === undefined || this.#sketch === undefined) return false
    const paths = { workDir: this.workDir, scratch }
    const award = { requester, job, attempt, archive, groupList }
    this.#cacheWorkDir = await this.#treeCache?.patch({ ...award, ...paths, signal, onMiss: this.#onCacheError })
    signal.throwIfAborted()
    return this.#cacheWorkDir !== undefined
  }

  /** Whether datasets add files to the working directory. */
  get hasPlacedData(): boolean {
    return this.#options.info()?.features?.includes(Feature.include) === true
  }

  /** Undefined if the unpacked directory cannot be cached. */
  get #treeCache(): UploadCache | undefined {
    const { effect, uploadCache, privileged } = this.#options
    if (this.hasPlacedData) return undefined
    // Without mounts, the sandbox makes hard links to the files, which count as changes.
    return uploadCache?.hasRoomFor(effect.archive) && hasAbility(privileged, 'mounts') ? uploadCache : undefined
  }

  async #fillWorkDir(
    archive: Pick<TreeUnpackRequest, 'file' | 'unpacked'>,
    mayCache: boolean,
    signal: AbortSignal
  ): Promise<void> {
    const { folder: scratch, effect } = this.#options
    const uploadCache = this.#treeCache
    if (mayCache && uploadCache !== undefined) {
      const paths = { ...archive, workDir: this.workDir, scratch }
      const { requester } = effect
      this.#cacheWorkDir = await uploadCache.unpack({ ...paths, requester, signal, onMiss: this.#onCacheError })
      return
    }
    if (archive.unpacked === undefined) await this.#unpackWhole(archive.file, signal)
    await moveEntries(unpackedDirIn(scratch), this.workDir)
  }

  async #unpackWhole(archive: ArchiveSource, signal: AbortSignal): Promise<ArchiveContents> {
    const { folder, effect } = this.#options
    // The archive's size was agreed in the Award message that created the lease, and a provider may accept more than
    // the default.
    return await unpackArchive(archive, unpackedDirIn(folder), { ...limitsFor(effect.archive.sizeBytes), signal })
  }

  /**
   * A similarity sketch of the uploaded archive, for incremental uploads. Undefined if nothing of the working directory
   * is to be cached.
   */
  get #sketch(): string | undefined {
    const { archiveSketch, forgets } = this.#options.info() ?? {}
    return forgets === true ? undefined : archiveSketch
  }

  async #receiveChanges(file: string, signal: AbortSignal): Promise<ReceivedUpload | undefined> {
    const { effect, self, uploadCache } = this.#options
    const sketch = this.#sketch
    if (sketch === undefined || effect.requester === self) return undefined
    return await uploadCache?.receive({ ...effect, sketch }, file, signal).catch((error: Error) => {
      signal.throwIfAborted()
      return this.#onCacheError(error)
    })
  }

  /** Cache errors are not fatal, since the job can run without the cache. */
  readonly #onCacheError = ({ message: reason }: Error): undefined => {
    this.#options.emit('upload:uncached', { reason })
  }

  /** Creates a log file before the program starts, so that the job cannot create it first. */
  async beginLog(file: string): Promise<void> {
    const text = Buffer.from(this.notes.map((line) => `${line}\n`).join(''))
    await appendFile(file, this.marksNotes && text.length > 0 ? markAsStderr(text) : text, { mode: 0o600 })
    this.notes.length = 0
  }

  override async remove(): Promise<void> {
    await this.#cacheWorkDir?.().catch(this.#onCacheError)
    await super.remove()
  }
}
