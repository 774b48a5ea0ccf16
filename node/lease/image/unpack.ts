/** Unpacks image layers and Debian packages, each into its own directory. */
import { randomBytes } from 'node:crypto'
import { addAbortListener } from 'node:events'
import { createReadStream, readFileSync } from 'node:fs'
import { lstat, mkdir, readFile, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { Duplex, PassThrough, Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { createGunzip } from 'node:zlib'
import { decompressZstd } from '../../files/archive/zstd.ts'
import { AwakeTimer } from '../../machine/privileged/host/awake.ts'
import { run } from '../../machine/privileged/host/command.ts'
import { isRoot } from '../../machine/privileged/host/user.ts'
import type { Privileged } from '../../machine/privileged/verbs.ts'
import { ImageUseError, ImageUseErrorCode } from './errors.ts'
import { type LinkTargets, MissingLinkTargetsError, stageLinkTargets } from './hard-links.ts'
import { moveIntoPlace } from '../../core/disk/sync.ts'

const UNPACK_LAYER_SCRIPT = readFileSync(new URL('unpack.py', import.meta.url), 'utf8')
const UNPACK_PACKAGES_SCRIPT = readFileSync(new URL('unpack_packages.py', import.meta.url), 'utf8')

/** Resource limits for the unpacking sandbox. */
const LIMITS = { memoryMib: 1024, cpus: 2, pids: 32, shmMib: 1, tmpMib: 0 }

/** Node's default chunks of 16 and 64 KiB are several times slower. */
const CHUNK_BYTES = 512 * 1024

/** Unpacking is aborted if it makes no progress for this long. */
const STALL_TIMEOUT_MS = 10 * 60_000

/** Decompressors, keyed by file extension. */
const DECOMPRESSORS: Readonly<Record<string, () => NodeJS.ReadWriteStream>> = {
  '.tar': () => new PassThrough(),
  '.tar.gz': () => createGunzip({ chunkSize: CHUNK_BYTES }),
  '.tar.zst': () => Duplex.from(decompressZstd({ chunkSize: CHUNK_BYTES }))
}

export interface PackedLayer {
  /** Its name in the image's file list, such as `layers/000.tar.gz`. */
  name: string
  /** Its path on the host. */
  file: string
  /** The hard link targets that an earlier attempt reported in `MissingLinkTargetsError`. */
  targets?: LinkTargets
}

/** Debian packages that are unpacked into one layer on top of the provider's system. */
export interface PackedPackages {
  name: string
  /** The total size of all files. */
  sizeBytes: number
  /** Yields their host paths as they are downloaded. */
  files: () => AsyncIterable<string>
}

export interface UnpackLayerOptions {
  privileged: Pick<Privileged, 'build' | 'destroy'>
  /** A new scratch directory, on the same file system as `target`. */
  folder: string
  /** The final directory. It appears only once the layer is complete. */
  target: string
  /** The maximum unpacked size. */
  maxBytes: number
  /** Reserves disk space before each chunk is written. Resolves with false if there is none. */
  claim?: (bytes: number) => Promise<boolean>
  signal: AbortSignal
}

/**
 * Unpacks a layer as an unprivileged user, in a sandbox without network access. Returns its size.
 * @throws ImageUseError `broken`, or `full` if it is larger than allowed; MissingLinkTargetsError
 */
export async function unpackLayer(
  layer: PackedLayer | PackedPackages,
  { privileged, folder, target, maxBytes, claim, signal: callerSignal }: UnpackLayerOptions
): Promise<number> {
  const { name } = layer
  const stalled = new AbortController()
  const signal = AbortSignal.any([callerSignal, stalled.signal])
  const stallMessage = `${name} made no progress for ${STALL_TIMEOUT_MS / 60_000} min while it was unpacked`
  using stallTimer = new AwakeTimer(
    () => stalled.abort(new ImageUseError(ImageUseErrorCode.failed, stallMessage)),
    STALL_TIMEOUT_MS
  )
  // Packages wait for their download, which has its own timeouts.
  if (!('file' in layer)) stallTimer.clear()
  let bytes = 0
  // Guards against decompression bombs.
  const reserve = async (chunkBytes: number): Promise<void> => {
    if (bytes + chunkBytes > maxBytes) throw tooLarge(name, maxBytes)
    if ((await claim?.(chunkBytes)) === false) throw tooLarge(name, bytes)
    bytes += chunkBytes
    stallTimer.refresh()
  }
  const sandboxName = randomBytes(5).toString('hex')
  const log = `${folder}.log`
  await mkdir(folder, { recursive: true, mode: 0o700 })
  // Destroy the sandbox on abort, since the script may still be busy after it has read all its input.
  using _ = addAbortListener(signal, () => void privileged.destroy(sandboxName).catch(() => {}))
  try {
    if ('file' in layer && layer.targets !== undefined) await stageLinkTargets(layer.targets, folder, reserve)
    const { program, input } = 'file' in layer ? layerInput(layer, reserve) : packagesInput(layer, maxBytes)
    const child = await privileged.build({
      name: sandboxName,
      limits: LIMITS,
      isOffline: true,
      readOnly: [],
      folder,
      argv: ['/usr/bin/env', 'python3', '-I', '-S', '-c', ...program],
      env: { LC_ALL: 'C', PATH: '/usr/bin:/bin' },
      logFile: log
    })
    const stdoutText = text(child.stdout as Readable)
    const inputDone = pipeline([...input, child.stdin], { signal }).catch((error: Error) => error)
    const [inputError, { code }, output] = await Promise.all([inputDone, child.exited, stdoutText])
    stallTimer.clear()
    signal.throwIfAborted()
    if (inputError instanceof ImageUseError) throw inputError
    if (output.trim() === 'full') throw tooLarge(name, maxBytes)
    // A stream that is cut off between two files or packages looks complete to the script.
    if (code !== 0 || output.trim() === '' || !child.stdin.writableEnded) {
      const reason = (await readFile(log, 'utf8')).trim().split('\n').at(-1) || (inputError?.message ?? `exit ${code}`)
      const isFull = /(No space left on device|Disk quota exceeded)$/.test(reason)
      throw new ImageUseError(
        isFull ? ImageUseErrorCode.full : ImageUseErrorCode.broken,
        `${name} cannot be unpacked: ${reason}`
      )
    }
    if (output.startsWith('[')) throw new MissingLinkTargetsError(name, (JSON.parse(output) as unknown[]).map(String))
    await privileged.destroy(sandboxName)
    const layerDir = join(folder, 'layer')
    // A malicious archive may have compromised the script. A symlink here would make root operate on the host's files.
    if (!(await lstat(layerDir)).isDirectory())
      throw new ImageUseError(ImageUseErrorCode.broken, `${name} cannot be unpacked: it produced no directory`)
    // Without root, the node already owns the files. -h changes symlinks themselves, and -R follows none.
    if (isRoot()) await run(['chown', '-hR', '0:0', '--', layerDir])
    await moveIntoPlace(layerDir, target)
    return 'file' in layer ? bytes : Number(output)
  } finally {
    await privileged.destroy(sandboxName)
    await Promise.all([folder, log].map(async (path) => await rm(path, { recursive: true, force: true })))
  }
}

interface Input {
  /** A Python script's source, followed by its arguments. */
  program: string[]
  /** The stream pipeline that feeds the script's stdin. */
  input: Array<Readable | NodeJS.ReadWriteStream>
}

function layerInput({ name, file }: PackedLayer, reserve: (bytes: number) => Promise<void>): Input {
  const [extension = ''] = /\.tar(\.\w+)?$/.exec(name) ?? []
  const createDecompressor = DECOMPRESSORS[extension]
  if (createDecompressor === undefined)
    throw new ImageUseError(ImageUseErrorCode.broken, `this host cannot unpack ${name}`)
  const reserveEachChunk = async function* (parts: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const part of parts) {
      await reserve(part.length)
      yield part
    }
  }
  const input = [
    createReadStream(file, { highWaterMark: CHUNK_BYTES }),
    createDecompressor(),
    Duplex.from(reserveEachChunk)
  ]
  return { program: [UNPACK_LAYER_SCRIPT], input }
}

/** The script enforces `maxBytes` itself, since Node cannot decompress Debian packages to count their bytes. */
function packagesInput({ files }: PackedPackages, maxBytes: number): Input {
  const packages = async function* (): AsyncGenerator<Buffer> {
    for await (const file of files()) {
      yield Buffer.from(`${(await stat(file)).size}\n`)
      yield* createReadStream(file, { highWaterMark: CHUNK_BYTES })
    }
  }
  const input = [Readable.from(packages(), { objectMode: false })]
  return { program: [UNPACK_PACKAGES_SCRIPT, String(maxBytes)], input }
}

function tooLarge(name: string, maxBytes: number): ImageUseError {
  const limit = `${Math.floor(maxBytes / 2 ** 20)} MiB`
  return new ImageUseError(
    ImageUseErrorCode.full,
    `${name} unpacks to more than ${limit}, and this provider has no more space for it (--image-cache)`
  )
}
