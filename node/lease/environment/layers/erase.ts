/**
 * Deletes the environments of a lock (an exact package list, identified by its digest) for all Python versions.
 * `layer-index.ts` describes the files.
 */
import { readdir, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { Digest } from '../../../../protocol/messages/messages.ts'
import { withFileLock } from '../../../core/disk/file-lock.ts'
import { isPresent, unlessMissing } from '../../../core/disk/missing.ts'
import { syncAll } from '../../../core/disk/sync.ts'
import { tryParseJson } from '../../../core/text/json.ts'
import { until } from '../../../machine/privileged/host/wait.ts'
import { type KnownLock, LayerIndex } from './layer-index.ts'
import { DIGEST_PATTERN } from '../../../../protocol/messages/shape.ts'

const WAIT_TIMEOUT_MS = 60_000
const POLL_MS = 100

async function namesIn(dir: string): Promise<string[]> {
  return (await readdir(dir).catch(unlessMissing)) ?? []
}

async function textOf(file: string): Promise<string> {
  return (await readFile(file, 'utf8').catch(unlessMissing)) ?? ''
}

async function knownLocks(dir: string, prefix = ''): Promise<Array<{ file: string; lock: Digest }>> {
  const found: Array<{ file: string; lock: Digest }> = []
  for (const name of await namesIn(join(dir, 'requirements'))) {
    const file = join(dir, 'requirements', name)
    const entry = name.startsWith(prefix) ? (tryParseJson(await textOf(file)) as KnownLock | undefined) : undefined
    if (entry !== undefined) found.push({ file, lock: entry.lock })
  }
  return found
}

/** The locks to which a requirements file was last resolved. */
export async function locksOf(dir: string, requirements: Digest): Promise<Digest[]> {
  return (await knownLocks(dir, requirements)).map(({ lock }) => lock)
}

/** Whether pip is working on this lock or requirements file. A build continues briefly after its lease has ended. */
export async function isBuilding(dir: string, digest: Digest): Promise<boolean> {
  // Opening the index removes the leftovers of dead processes.
  if (isPresent(dir)) await new LayerIndex(dir, '').open()
  return (await namesIn(dir)).some((name) => /^\.(building|queued|removing)-/.test(name) && name.includes(digest))
}

export async function hasEnvironment(dir: string, lock: Digest): Promise<boolean> {
  return isPresent(join(dir, 'locks', lock)) || (await namesIn(dir)).some((name) => name.includes(lock))
}

/**
 * Deletes a lock's environments, the lock itself, and the packages and wheels that no other lock uses. Resolves with
 * false if an environment is in use.
 */
export async function eraseEnvironment(dir: string, lock: Digest): Promise<boolean> {
  if (await isBuilding(dir, lock)) return false
  const index = new LayerIndex(dir, '')
  const erase = async (): Promise<boolean> => {
    if ([...(await index.inUse())].some((key) => key.startsWith(lock))) return false
    const belongsToLock = (name: string): boolean => name.startsWith(lock) && !name.endsWith('.lock')
    for (const name of (await namesIn(dir)).filter(belongsToLock)) await index.remove(name.replace(/\.json$/, ''))
    // `remove` ignores a directory that it cannot move.
    const leftover = (await namesIn(dir)).find(belongsToLock)
    if (leftover !== undefined)
      throw new Error(`cannot delete ${join(dir, leftover)}: remove it, so that deletions can finish`)
    await index.sweep()
    await eraseWheels(index, lock)
    for (const entry of await knownLocks(dir)) if (entry.lock === lock) await rm(entry.file, { force: true })
    await rm(join(dir, 'locks', lock), { force: true })
    await syncAll(
      dir,
      ['', 'packages', 'wheels', 'requirements', 'locks'].map((name) => join(dir, name))
    )
    return true
  }
  const isErased = await withFileLock(join(dir, '.lock'), erase, () => {}, AbortSignal.timeout(WAIT_TIMEOUT_MS))
  return isErased && (await waitForCompiler(dir, lock))
}

/**
 * Waits for a running bytecode compiler to notice that its environment is gone and delete its own files. Returns false
 * on timeout.
 */
async function waitForCompiler(dir: string, lock: Digest): Promise<boolean> {
  const isCompilerFile = (name: string): boolean => name.startsWith('.compiling-') && name.includes(lock)
  return await until(async () => !(await namesIn(dir)).some(isCompilerFile), WAIT_TIMEOUT_MS, POLL_MS)
}

async function eraseWheels(index: LayerIndex, lock: Digest): Promise<void> {
  const lockText = await textOf(join(index.dir, 'locks', lock))
  let wheels = (await namesIn(join(index.dir, 'wheels'))).filter(
    (sha256) => DIGEST_PATTERN.test(sha256) && lockText.includes(sha256)
  )
  for (const other of await namesIn(join(index.dir, 'locks'))) {
    if (other === lock || wheels.length === 0) continue
    const text = (await index.lockText(other)) ?? ''
    wheels = wheels.filter((sha256) => !text.includes(sha256))
  }
  for (const sha256 of wheels) await rm(join(index.dir, 'wheels', sha256), { recursive: true, force: true })
}
