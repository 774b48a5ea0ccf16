/**
 * Gets the large wheels of a lock as files before uv installs them, from whoever is quickest: this host's own store, the
 * other members of the job, or the package index. The owner's index names each file and its SHA-256, and the bytes are
 * checked against that. So it does not matter who sends them, and environments of other jobs can use them too. What
 * cannot be had here is left to uv.
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { listLocalWheels } from '../packages/local-wheels.ts'
import { type PipHost, runPip } from '../packages/pip.ts'
import { type IndexedWheel, wheelsOf } from '../packages/pylock.ts'
import { formatLock } from '../packages/requirements.ts'
import { UV, uvFlags } from '../packages/uv.ts'
import { Gathering, makeFolder, missingOf, sizeOf, type WheelWant } from './wheel-gathering.ts'
import { LIST_WHEELS } from './wheel-scripts.ts'
import type { StoredWheel } from './wheel-store.ts'

const MIB = 2 ** 20
/** Smaller wheels are left to uv. */
const LARGE_BYTES = 16 * MIB
const LIST = 'list.json'

/** Returns the large wheels of a lock that are on this disk afterwards. Rejects only if the signal aborts. */
export async function gatherWheels(host: PipHost, want: WheelWant): Promise<StoredWheel[]> {
  const { store, signal } = want
  const wheels = await largeWheels(host, want).catch(() => [])
  signal.throwIfAborted()
  const missing = await missingOf(store, wheels)
  if (missing.length > 0) await new Gathering(host, want, missing).run().catch(() => {})
  signal.throwIfAborted()
  const found = await Promise.all(wheels.map(async (wheel) => await store.find(wheel.sha256, wheel.sizeBytes)))
  const stored = found.filter((wheel) => wheel !== undefined)
  await Promise.all(stored.map(async (wheel) => await store.touch(wheel)))
  return stored
}

/** Asks the index for the files that the lock names. */
async function largeWheels(host: PipHost, { lock, folder, maxBytes, signal }: WheelWant): Promise<IndexedWheel[]> {
  const settings = await host.settings()
  const { env, files: pages } = await listLocalWheels(settings.env)
  const own = await makeFolder(folder, 'list')
  const script = `cd "$TMPDIR" && ${UV} pip compile --quiet --no-deps --no-header --python "$0" --only-binary=:all: -o pylock.toml $BUILD/lock.txt${uvFlags(env)} && exec "$0" -I -c '${LIST_WHEELS}' > $BUILD/${LIST}`
  const files = { ...pages, 'lock.txt': formatLock(lock) }
  const listing = { ...host, settings: async () => ({ ...settings, env }) }
  const { code } = await runPip(listing, { folder: own, signal, files, script })
  if (code !== 0) return []
  const hashes = new Set(lock.flatMap((entry) => entry.hashes))
  const large = wheelsOf(await readFile(join(own, LIST), 'utf8')).filter(
    ({ sha256, sizeBytes }) => sizeBytes >= LARGE_BYTES && hashes.has(sha256)
  )
  // The limit for a build does not count the store. So uv gets what cannot fit, and is stopped at the limit.
  return sizeOf(large) > maxBytes ? [] : large
}
