/** Unpacks the layers of images, and packages of Debian, each into a folder of its own. */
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
import { type LinkTargets, MissingTargets, offerTargets } from './hard-links.ts'
import { moveIntoPlace } from '../../core/disk/sync.ts'

const OF_LAYER = readFileSync(new URL('unpack.py', import.meta.url), 'utf8')
const OF_PACKAGES = readFileSync(new URL('unpack_packages.py', import.meta.url), 'utf8')

/** What a layer of an image may take of the machine while it is unpacked. */
const LIMITS = { memoryMib: 1024, cpus: 2, pids: 32, shmMib: 1, tmpMib: 0 }

/** Node's usual pieces of 16 and 64 KiB take several times as long. */
const PIECE_BYTES = 512 * 1024

/** Unpacking is given up if it gets no further for this long. */
const STANDSTILL_MS = 10 * 60_000

/** How a layer is packed, by the ending of its name. */
const PACKINGS: Readonly<Record<string, () => NodeJS.ReadWriteStream>> = {
  '.tar': () => new PassThrough(),
  '.tar.gz': () => createGunzip({ chunkSize: PIECE_BYTES }),
  '.tar.zst': () => Duplex.from(decompressZstd({ chunkSize: PIECE_BYTES }))
}

export interface PackedLayer {
  /** Its name in the image's list, such as `layers/000.tar.gz`. */
  name: string
  /** Host file with it. */
  file: string
  /** What `MissingTargets` asked for. */
  targets?: LinkTargets
}

/** Packages that become one layer for the system of a provider. */
export interface PackedPackages {
  name: string
  /** Of all files together. */
  sizeBytes: number
  /** Their host files, as they arrive. */
  files: () => AsyncIterable<string>
}

export interface Unpacking {
  privileged: Pick<Privileged, 'build' | 'destroy'>
  /** A new folder for it, on the disk of `target`. */
  folder: string
  /** The folder that it becomes. It appears when it is complete. */
  target: string
  /** The most that it may take. */
  maxBytes: number
  /** Asks for room before each piece of a layer is written. Resolves with false if there is none. */
  claim?: (bytes: number) => Promise<boolean>
  signal: AbortSignal
}

/**
 * Unpacks a layer as a user without rights, in a sandbox without network. Returns its size.
 * @throws ImageUseError `broken`, or `full` if it is larger than allowed; MissingTargets
 */
export async function unpackLayer(
  layer: PackedLayer | PackedPackages,
  { privileged, folder, target, maxBytes, claim, signal: wanted }: Unpacking
): Promise<number> {
  const { name } = layer
  const stalled = new AbortController()
  const signal = AbortSignal.any([wanted, stalled.signal])
  const stall = `${name} made no progress for ${STANDSTILL_MS / 60_000} min while it was unpacked`
  using standstill = new AwakeTimer(
    () => stalled.abort(new ImageUseError(ImageUseErrorCode.failed, stall)),
    STANDSTILL_MS
  )
  // Packages wait for their download, which has deadlines of its own.
  if (!('file' in layer)) standstill.clear()
  let bytes = 0
  // A small layer can unpack to more than any disk.
  const count = async (more: number): Promise<void> => {
    if (bytes + more > maxBytes) throw tooLarge(name, maxBytes)
    if ((await claim?.(more)) === false) throw tooLarge(name, bytes)
    bytes += more
    standstill.refresh()
  }
  const build = randomBytes(5).toString('hex')
  const log = `${folder}.log`
  await mkdir(folder, { recursive: true, mode: 0o700 })
  // The program may have all its input, and still be busy with it.
  using _ = addAbortListener(signal, () => void privileged.destroy(build).catch(() => {}))
  try {
    if ('file' in layer && layer.targets !== undefined) await offerTargets(layer.targets, folder, count)
    const { program, input } = 'file' in layer ? layerInput(layer, count) : packagesInput(layer, maxBytes)
    const child = await privileged.build({
      name: build,
      limits: LIMITS,
      isOffline: true,
      readOnly: [],
      folder,
      argv: ['/usr/bin/env', 'python3', '-I', '-S', '-c', ...program],
      env: { LC_ALL: 'C', PATH: '/usr/bin:/bin' },
      logFile: log
    })
    const said = text(child.stdout as Readable)
    const fed = pipeline([...input, child.stdin], { signal }).catch((error: Error) => error)
    const [problem, { code }, output] = await Promise.all([fed, child.exited, said])
    standstill.clear()
    signal.throwIfAborted()
    if (problem instanceof ImageUseError) throw problem
    if (output.trim() === 'full') throw tooLarge(name, maxBytes)
    // A stream that breaks between two files or packages looks complete to the program.
    if (code !== 0 || output.trim() === '' || !child.stdin.writableEnded) {
      const reason = (await readFile(log, 'utf8')).trim().split('\n').at(-1) || (problem?.message ?? `exit ${code}`)
      const isFull = /(No space left on device|Disk quota exceeded)$/.test(reason)
      throw new ImageUseError(
        isFull ? ImageUseErrorCode.full : ImageUseErrorCode.broken,
        `${name} cannot be unpacked: ${reason}`
      )
    }
    if (output.startsWith('[')) throw new MissingTargets(name, (JSON.parse(output) as unknown[]).map(String))
    await privileged.destroy(build)
    const made = join(folder, 'layer')
    // A stranger's file may have got hold of the program. A link would lead root to files of this host.
    if (!(await lstat(made)).isDirectory())
      throw new ImageUseError(ImageUseErrorCode.broken, `${name} cannot be unpacked: it produced no directory`)
    // Without root, the files are the node's already. -h changes links themselves, and -R follows none.
    if (isRoot()) await run(['chown', '-hR', '0:0', '--', made])
    await moveIntoPlace(made, target)
    return 'file' in layer ? bytes : Number(output)
  } finally {
    await privileged.destroy(build)
    await Promise.all([folder, log].map(async (path) => await rm(path, { recursive: true, force: true })))
  }
}

interface Input {
  /** A Python program, and its arguments. */
  program: string[]
  /** What passes its bytes on, from first to last. */
  input: Array<Readable | NodeJS.ReadWriteStream>
}

function layerInput({ name, file }: PackedLayer, count: (bytes: number) => Promise<void>): Input {
  const [ending = ''] = /\.tar(\.\w+)?$/.exec(name) ?? []
  const unpacked = PACKINGS[ending]
  if (unpacked === undefined) throw new ImageUseError(ImageUseErrorCode.broken, `this host cannot unpack ${name}`)
  const counted = async function* (parts: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const part of parts) {
      await count(part.length)
      yield part
    }
  }
  const input = [createReadStream(file, { highWaterMark: PIECE_BYTES }), unpacked(), Duplex.from(counted)]
  return { program: [OF_LAYER], input }
}

/** The program counts itself, since Node cannot unpack them. */
function packagesInput({ files }: PackedPackages, maxBytes: number): Input {
  const packages = async function* (): AsyncGenerator<Buffer> {
    for await (const file of files()) {
      yield Buffer.from(`${(await stat(file)).size}\n`)
      yield* createReadStream(file, { highWaterMark: PIECE_BYTES })
    }
  }
  const input = [Readable.from(packages(), { objectMode: false })]
  return { program: [OF_PACKAGES, String(maxBytes)], input }
}

function tooLarge(name: string, maxBytes: number): ImageUseError {
  const limit = `${Math.floor(maxBytes / 2 ** 20)} MiB`
  return new ImageUseError(
    ImageUseErrorCode.full,
    `${name} unpacks to more than ${limit}, and this provider has no more space for it (--image-cache)`
  )
}
