/** Packs the output of a member. A program in the sandbox writes a tar stream, which is compressed and hashed here. */
import { createHash } from 'node:crypto'
import { createWriteStream } from 'node:fs'
import { rm } from 'node:fs/promises'
import { pipeline } from 'node:stream/promises'
import { constants, createZstdCompress } from 'node:zlib'
import { EarlySync } from '../../core/disk/early-sync.ts'
import { AwakeTimer } from '../../machine/privileged/host/awake.ts'
import { SandboxPaths } from '../sandbox/spec.ts'
import { ARCHIVE_LIMITS } from '../../files/archive/limits.ts'
import type { ExecSpec, SandboxProcess } from '../../machine/privileged/verbs.ts'
import { RayError, RayErrorCode } from './errors.ts'
import { programSource } from './programs.ts'

/** The output of a member as an archive. */
export interface PackedOutput {
  /** Host path of the archive, tar with zstd. */
  file: string
  /** SHA-256 of that file, lower-case hex. */
  sha256: string
  /** Size of that file in bytes. */
  bytes: number
  /** Size of the tar stream in bytes. It is 1024 if there was no output. */
  tarBytes: number
}

/**
 * The maximum number of files, directories and links in an output. Leaves room within the requester's limit for the
 * packer's four metadata files.
 */
const MAX_ENTRIES = ARCHIVE_LIMITS.maxEntries - 4
/** Extra bytes allowed for the packer's metadata files. */
const METADATA_BYTES = 3 * 1024 * 1024
/** The tar stream may be this many times larger than the output, because holes in sparse files become zeros. */
const MAX_SPARSE_EXPANSION = 8
/**
 * Results can be many GB of numeric data that barely compresses, so use the fastest level. Use large chunks too: each
 * chunk through a Node stream costs as much as compressing 64 KiB.
 */
const COMPRESSION_LEVEL = 1
const CHUNK_BYTES = 1 << 20
/** With room for a few chunks between them, the packer, the compression and the disk work at the same time. */
const STAGE_BUFFER = { highWaterMark: 3 * CHUNK_BYTES }
/** The packer is killed if it sends nothing for `STALL_MS`, or if it takes longer than `PACK_MS`. */
const STALL_MS = 60_000
const PACK_MS = 30 * 60_000

/** Further directories with results. */
export interface ResultFolders {
  /** Where the upload is, if not at `/work`. */
  work?: string | undefined
  /** The WORKDIR of the job's image. */
  workdir?: string | undefined
  /** The directory below `/work` to which result paths are relative. */
  subdir?: string | undefined
  /** The job's home directory, if the job or its image has another one than the sandbox. */
  home?: string | undefined
  /** Whether `ray_results` stays on the provider. */
  leavesRayResults?: boolean | undefined
  /** The project's path on the user's machine, if the job has `/work` there too. */
  projectPath?: string | undefined
  /** Whether the files in the job's home directory and in `/tmp` are results too, as with `--in-place`. */
  returnsOutside?: boolean | undefined
  /** What the member shares with the others, as in `sharedDirs`. Only its own part of that is read. */
  shared?: readonly string[] | undefined
  /** Whether the node has restarted since the job ran, which makes the result incomplete. */
  wasInterrupted?: boolean | undefined
}

/** What a member packs. */
export interface PackOutputOptions extends ResultFolders {
  /** Host path of the archive. It must not exist. */
  file: string
  /**
   * The maximum output size, not counting holes in sparse files. Files that do not fit are skipped and listed in the
   * metadata.
   */
  maxBytes: number
  /**
   * If set, only `$SWARM_OUTPUT` is packed and not the working directory. The value is the reason, which is recorded in
   * the result.
   */
  withoutWork?: string
  /** Leaves large files intact, even if the disk has no room for a second copy. */
  keepsFiles?: boolean
  /** Called with the number of bytes that were packed so far. */
  onBytes?: ((bytes: number) => void) | undefined
}

/** How to start the packer in the sandbox. It runs as the job's user. */
export function packerSpec(python: string, options: Omit<PackOutputOptions, 'file'>, root = ''): ExecSpec {
  const { maxBytes, withoutWork = '', workdir = '', home = '' } = options
  const folders = [
    SandboxPaths.output,
    options.work ?? SandboxPaths.work,
    SandboxPaths.swarm,
    SandboxPaths.sent,
    SandboxPaths.changes
  ]
  const [output, work, swarm, sent, layer] = folders.map((path) => root + path)
  const packerConfig = {
    package: swarm,
    output,
    work,
    sent,
    layer,
    tmp: `${root}/tmp`,
    workdir,
    home,
    subdir: options.subdir,
    leavesRayResults: options.leavesRayResults,
    projectPath: options.projectPath,
    returnsOutside: options.returnsOutside,
    wasInterrupted: options.wasInterrupted,
    withoutWork,
    keepsFiles: options.keepsFiles,
    maxBytes,
    maxEntries: MAX_ENTRIES
  }
  return {
    ...(options.shared && { task: 'beneath' }),
    argv: [python, '-I', '-S', '-c', programSource('pack.py'), JSON.stringify(packerConfig)],
    env: { LANG: 'C.UTF-8', PATH: '/usr/bin:/bin' },
    cwd: '/',
    stdout: 'pipe'
  }
}

/**
 * Writes the packer's stream to `file`, compressed. The file must not exist, and is removed on failure.
 * @param options the options that the packer was started with. It exceeds `maxBytes` only if the job tampers with it.
 * @param stallMs the packer is killed if it sends nothing for this long
 * @throws RayError outputTooLarge or packFailed
 */
export async function receiveOutput(
  packer: SandboxProcess,
  { file, maxBytes, onBytes }: PackOutputOptions,
  stallMs = STALL_MS
): Promise<PackedOutput> {
  if (packer.stdout === undefined) throw new TypeError('the packer was started without a pipe')
  const hash = createHash('sha256')
  const size = { tar: 0, file: 0 }
  // The packer runs as the job's user, so the job's leftover processes could suspend it and keep the lease from ending.
  const cancel = new AbortController()
  const giveUp = (reason: string): void => {
    cancel.abort(new RayError(RayErrorCode.packFailed, `the output could not be packed: ${reason}`))
    packer.kill('SIGKILL')
  }
  using stall = new AwakeTimer(() => giveUp(`no data received for ${stallMs / 1000} s`), stallMs)
  using _ = setTimeout(giveUp, PACK_MS, `it took more than ${PACK_MS / 60_000} min`)
  try {
    await using sync = new EarlySync(file)
    await pipeline(
      packer.stdout,
      batchChunks((bytes) => {
        stall.refresh()
        size.tar += bytes
        onBytes?.(size.tar)
        if (size.tar > MAX_SPARSE_EXPANSION * maxBytes + METADATA_BYTES) throw tooLarge(maxBytes)
      }),
      createZstdCompress({
        params: { [constants.ZSTD_c_compressionLevel]: COMPRESSION_LEVEL },
        chunkSize: CHUNK_BYTES,
        ...STAGE_BUFFER
      }),
      tapChunks((bytes) => {
        size.file += bytes.length
        if (size.file > maxBytes + METADATA_BYTES) throw tooLarge(maxBytes)
        hash.update(bytes)
        sync.wrote(bytes.length)
      }),
      createWriteStream(file, { flags: 'wx', mode: 0o600, ...STAGE_BUFFER }),
      { signal: cancel.signal }
    )
    const { code, oomKilled } = await packer.exited
    if (code !== 0)
      throw new RayError(
        RayErrorCode.packFailed,
        oomKilled
          ? 'the output could not be packed: the lease is out of memory'
          : `the output could not be packed: the packer exited with ${code}`
      )
  } catch (error) {
    packer.kill('SIGKILL')
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') await rm(file, { force: true })
    throw cancel.signal.aborted ? cancel.signal.reason : error
  }
  return { file, sha256: hash.digest('hex'), bytes: size.file, tarBytes: size.tar }
}

/**
 * Batches a pipe's chunks, which are at most 64 KiB, into larger ones. Calls `onBytes` with the length of each input
 * chunk.
 */
function batchChunks(onBytes: (bytes: number) => void): (source: AsyncIterable<Buffer>) => AsyncGenerator<Buffer> {
  return async function* (source) {
    let chunks: Buffer[] = []
    let length = 0
    for await (const chunk of source) {
      onBytes(chunk.length)
      chunks.push(chunk)
      length += chunk.length
      if (length < CHUNK_BYTES) continue
      yield Buffer.concat(chunks, length)
      chunks = []
      length = 0
    }
    yield Buffer.concat(chunks, length)
  }
}

/** Passes chunks through unchanged, calling `onBytes` with each. */
function tapChunks(onBytes: (bytes: Buffer) => void): (source: AsyncIterable<Buffer>) => AsyncGenerator<Buffer> {
  return async function* (source) {
    for await (const bytes of source) {
      onBytes(bytes)
      yield bytes
    }
  }
}

function tooLarge(maxBytes: number): RayError {
  return new RayError(
    RayErrorCode.outputTooLarge,
    `$SWARM_OUTPUT holds more than ${Math.floor(maxBytes / 1024 / 1024)} MiB: write less there, or ask for a larger limit`
  )
}
