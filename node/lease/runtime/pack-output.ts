/** Packs the output of a member. A program in the sandbox writes a tar stream, which is compressed and hashed here. */
import { createHash } from 'node:crypto'
import { createWriteStream } from 'node:fs'
import { rm } from 'node:fs/promises'
import { pipeline } from 'node:stream/promises'
import { constants, createZstdCompress } from 'node:zlib'
import { AwakeTimer } from '../../machine/privileged/host/awake.ts'
import { Inside } from '../sandbox/spec.ts'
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
 * How many files, folders and links an output may have. The packer's four notes come on top, and a requester unpacks
 * only this many in all.
 */
const MAX_ENTRIES = ARCHIVE_LIMITS.maxEntries - 4
/** How much the packer's notes may take in addition to the output. */
const NOTES_BYTES = 3 * 1024 * 1024
/** The stream may be so many times as long as the output is large, because holes become zeros in it. */
const MAX_WITH_HOLES = 8
/**
 * Results can have many GB of numbers, which hardly compress. So they get the fastest level, in large pieces: each piece
 * that goes through a stream of Node costs as much as the compression of 64 KiB.
 */
const COMPRESSION_LEVEL = 1
const PIECE_BYTES = 1 << 20
/** The packer is killed if it sends nothing for `STALL_MS`, or if it takes longer than `PACK_MS`. */
const STALL_MS = 60_000
const PACK_MS = 30 * 60_000

/** What a member packs. */
export interface PackOutputOptions {
  /** Host path of the archive. It must not exist. */
  file: string
  /** The largest size of the output, without the holes of its files. What does not fit is left out, and notes name it. */
  maxBytes: number
  /** Why nothing of the working directory is packed, but only `$SWARM_OUTPUT`. The result names this reason. */
  withoutWork?: string
  /** The WORKDIR of the job's image, whose changes are packed too. */
  workdir?: string | undefined
  /** Called with the number of bytes that were packed so far. */
  onBytes?: ((bytes: number) => void) | undefined
}

/** How to start the packer in the sandbox. It runs as the job's user. */
export function packerSpec(python: string, options: Omit<PackOutputOptions, 'file'>, root = ''): ExecSpec {
  const { maxBytes, withoutWork = '', workdir = '' } = options
  const folders = [Inside.output, Inside.work, Inside.swarm, Inside.sent, Inside.changes]
  const [output, work, swarm, sent, layer] = folders.map((path) => root + path)
  const given = { package: swarm, output, work, sent, layer, workdir, withoutWork, maxBytes, maxEntries: MAX_ENTRIES }
  return {
    argv: [python, '-I', '-S', '-c', programSource('pack.py'), JSON.stringify(given)],
    env: { LANG: 'C.UTF-8', PATH: '/usr/bin:/bin' },
    cwd: '/',
    stdout: 'pipe'
  }
}

/**
 * Writes the packer's stream to `file`, compressed. The file must not exist, and is removed again after a failure.
 * @param options those of the packer. It can exceed `maxBytes` only if the job tampers with it.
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
  // The packer runs as the job's user, so processes that the job left behind could stop it, and with it the end of the
  // lease.
  const cancel = new AbortController()
  const giveUp = (reason: string): void => {
    cancel.abort(new RayError(RayErrorCode.packFailed, `the output could not be packed: ${reason}`))
    packer.kill('SIGKILL')
  }
  using stall = new AwakeTimer(() => giveUp(`no data received for ${stallMs / 1000} s`), stallMs)
  using _ = setTimeout(giveUp, PACK_MS, `it took more than ${PACK_MS / 60_000} min`)
  try {
    await pipeline(
      packer.stdout,
      gather((bytes) => {
        stall.refresh()
        size.tar += bytes
        onBytes?.(size.tar)
        if (size.tar > MAX_WITH_HOLES * maxBytes + NOTES_BYTES) throw tooLarge(maxBytes)
      }),
      createZstdCompress({
        params: { [constants.ZSTD_c_compressionLevel]: COMPRESSION_LEVEL },
        chunkSize: PIECE_BYTES
      }),
      inspect((bytes) => {
        size.file += bytes.length
        if (size.file > maxBytes + NOTES_BYTES) throw tooLarge(maxBytes)
        hash.update(bytes)
      }),
      createWriteStream(file, { flags: 'wx', mode: 0o600 }),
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

/** Joins the pieces of a pipe, which have 64 KiB at most, to larger ones. `onBytes` gets the length of each. */
function gather(onBytes: (bytes: number) => void): (source: AsyncIterable<Buffer>) => AsyncGenerator<Buffer> {
  return async function* (source) {
    let pieces: Buffer[] = []
    let length = 0
    for await (const piece of source) {
      onBytes(piece.length)
      pieces.push(piece)
      length += piece.length
      if (length < PIECE_BYTES) continue
      yield Buffer.concat(pieces, length)
      pieces = []
      length = 0
    }
    yield Buffer.concat(pieces, length)
  }
}

/** Passes everything on unchanged, after a call of `onBytes`. */
function inspect(onBytes: (bytes: Buffer) => void): (source: AsyncIterable<Buffer>) => AsyncGenerator<Buffer> {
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
