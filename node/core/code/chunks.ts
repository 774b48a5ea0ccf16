/**
 * Loads the chunks of a node's bundle, with a V8 code cache. Node's own compile cache is taken before a module runs, so
 * each node would compile every function that it calls. This one is taken afterwards, and has those functions too. It
 * lies inside Node's cache, so whoever can write it can already change what this process runs.
 */
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { createRequire, getCompileCacheDir } from 'node:module'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { cachedDataVersionTag } from 'node:v8'
import { Script } from 'node:vm'
import { crc32 } from 'node:zlib'
import { replaceFileSync } from '../disk/replace-file.ts'

/** A chunk's file holds one such function expression around CommonJS code (see scripts/bundle-scripts.ts). */
type ChunkFunction = (require: (name: string) => unknown, module: { exports: unknown }, meta: object) => void

interface Chunk {
  script: Script
  exports: unknown
  /** The size of its code cache, or 0 if it has none that V8 accepts. */
  cachedBytes: number
}

/** The caches of so many bundles are kept, with about 6 MB each. */
export const MAX_CACHED_BUNDLES = 3
/** By then a node has started, but has not yet dropped its compiled code (see app/daemon/memory.ts). */
const FIRST_SAVE_MS = 20_000
/** A cache is replaced only by a larger one, which has more functions. */
const MIN_GROWTH = 1.01
const CHECKSUM_BYTES = 4

/**
 * Runs a chunk, and returns its exports.
 * @param digest identifies the content of all chunks in `folder`. V8 checks only the length of a cache's source
 */
export function loadBundle(folder: string, name: string, digest: string): unknown {
  const nodeCache = getCompileCacheDir()
  // V8 rejects a cache that was taken with other flags, and `swarm update` runs without those of a node.
  const cache = nodeCache === undefined ? undefined : join(nodeCache, 'chunks', `${digest}-${cachedDataVersionTag()}`)
  const requirePackage = createRequire(join(folder, name))
  const chunks = new Map<string, Chunk>()
  const require = (specifier: string): unknown =>
    specifier.startsWith('./') ? (chunks.get(specifier) ?? load(specifier)).exports : requirePackage(specifier)
  const load = (specifier: string): Chunk => {
    const filename = join(folder, specifier)
    const cachedData = cache === undefined ? undefined : readCache(join(cache, specifier))
    const script = new Script(readFileSync(filename, 'utf8'), { filename, cachedData })
    const module = { exports: {} }
    const run = script.runInThisContext() as ChunkFunction
    run(require, module, { url: pathToFileURL(filename).href, dirname: folder })
    const chunk = {
      script,
      ...module,
      cachedBytes: script.cachedDataRejected === false ? (cachedData?.length ?? 0) : 0
    }
    chunks.set(specifier, chunk)
    return chunk
  }
  if (cache !== undefined) {
    const uncached = () => [...chunks].filter(([, { cachedBytes }]) => cachedBytes === 0)
    setTimeout(() => saveCaches(cache, uncached()), FIRST_SAVE_MS).unref()
    process.on('exit', () => saveCaches(cache, [...chunks]))
  }
  return require(`./${name}`)
}

/** V8 may crash on a damaged cache, so each has a checksum. */
function readCache(file: string): Buffer | undefined {
  try {
    const content = readFileSync(file)
    const data = content.subarray(CHECKSUM_BYTES)
    return content.readUInt32BE() === crc32(data) ? data : undefined
  } catch {
    return undefined
  }
}

function saveCaches(cache: string, chunks: [string, Chunk][]): void {
  try {
    if (mkdirSync(cache, { recursive: true, mode: 0o700 }) !== undefined) removeOldest(dirname(cache))
    for (const [specifier, chunk] of chunks) {
      const data = chunk.script.createCachedData()
      if (data.length < chunk.cachedBytes * MIN_GROWTH) continue
      const checksum = Buffer.alloc(CHECKSUM_BYTES)
      checksum.writeUInt32BE(crc32(data))
      replaceFileSync(join(cache, specifier), Buffer.concat([checksum, data]), { isDurable: false })
      chunk.cachedBytes = data.length
    }
  } catch {
    // Without a cache, the next node only starts more slowly.
  }
}

function removeOldest(caches: string): void {
  const newestFirst = readdirSync(caches)
    .map((name) => join(caches, name))
    .sort((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs)
  for (const path of newestFirst.slice(MAX_CACHED_BUNDLES)) rmSync(path, { recursive: true, force: true })
}
