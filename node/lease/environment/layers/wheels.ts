/**
 * Prefetches the large wheels of a lock (an exact package list) before uv installs them, from the fastest source: this
 * host's store, the job's other members, or the package index. The host owner's index provides each file's SHA-256, and
 * the bytes are verified against it. So any source is safe, and other jobs' environments can reuse the wheels. uv
 * downloads whatever could not be prefetched.
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { listLocalWheels } from '../packages/local-wheels.ts'
import { type PipHost, runPip } from '../packages/pip.ts'
import { type IndexedWheel, wheelsOf } from '../packages/pylock.ts'
import { formatLock } from '../packages/requirements.ts'
import { UV, uvFlags } from '../packages/uv.ts'
import { WheelDownloader, makeFolder, missingOf, sizeOf, type WheelRequest } from './wheel-gathering.ts'
import { LIST_WHEELS } from './wheel-scripts.ts'
import type { StoredWheel } from './wheel-store.ts'

const MIB = 2 ** 20
/** uv downloads smaller wheels itself. */
const LARGE_BYTES = 16 * MIB
const LIST_FILE = 'list.json'

/** Downloads a lock's large wheels, and returns those that are then on disk. Rejects only if the signal aborts. */
export async function gatherWheels(host: PipHost, request: WheelRequest): Promise<StoredWheel[]> {
  const { store, signal } = request
  const wheels = await largeWheels(host, request).catch(() => [])
  signal.throwIfAborted()
  const missing = await missingOf(store, wheels)
  if (missing.length > 0) await new WheelDownloader(host, request, missing).run().catch(() => {})
  signal.throwIfAborted()
  const found = await Promise.all(wheels.map(async (wheel) => await store.find(wheel.sha256, wheel.sizeBytes)))
  const stored = found.filter((wheel) => wheel !== undefined)
  await Promise.all(stored.map(async (wheel) => await store.touch(wheel)))
  return stored
}

/** Queries the index for the lock's files, and returns the large ones. */
async function largeWheels(host: PipHost, { lock, folder, maxBytes, signal }: WheelRequest): Promise<IndexedWheel[]> {
  const settings = await host.settings()
  const { env, files: pages } = await listLocalWheels(settings.env)
  const listDir = await makeFolder(folder, 'list')
  const script = `cd "$TMPDIR" && ${UV} pip compile --quiet --no-deps --no-header --python "$0" --only-binary=:all: -o pylock.toml $BUILD/lock.txt${uvFlags(env)} && exec "$0" -I -c '${LIST_WHEELS}' > $BUILD/${LIST_FILE}`
  const files = { ...pages, 'lock.txt': formatLock(lock) }
  const listingHost = { ...host, settings: async () => ({ ...settings, env }) }
  const { code } = await runPip(listingHost, { folder: listDir, signal, files, script })
  if (code !== 0) return []
  const hashes = new Set(lock.flatMap((entry) => entry.hashes))
  const large = wheelsOf(await readFile(join(listDir, LIST_FILE), 'utf8')).filter(
    ({ sha256, sizeBytes }) => sizeBytes >= LARGE_BYTES && hashes.has(sha256)
  )
  // A build's size limit does not cover the store. So if the wheels cannot fit, let uv download them, which is stopped
  // at the limit.
  return sizeOf(large) > maxBytes ? [] : large
}
