/** Detects whether the installation that this node was started from has been updated since. */
import type * as z from 'zod'
import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { isUpToDate, stampListing as stampsOf } from './changes.ts'
import { ownFiles } from './files.ts'
import { readManifest, type Source } from './manifest.ts'
import { areStampsCurrent, type Stamps } from './stamps.ts'
import type { InstalledSchema } from './schema.ts'

const execute = promisify(execFile)

/** The running and the installed version of Swarm. */
export type InstalledView = z.infer<typeof InstalledSchema>

/** How long a result is cached. Some clients poll a node's status ten times a second, and each check takes 3 ms. */
const CACHE_TTL_MS = 250

/**
 * The installation's stamps (file metadata) from when it was last found to differ. Comparing contents takes ten times
 * as long as comparing stamps.
 */
let stampsWhenChanged: Stamps | undefined

let cached: { atMs: number; view: Promise<InstalledView | undefined> } | undefined

/**
 * Resolves with undefined if this process does not run from a copy of the installation (see `copies.ts`).
 * @param copy the directory that this process runs from
 * @param maxAgeMs the maximum age of a cached result
 */
export async function installedView(copy: string, maxAgeMs = CACHE_TTL_MS): Promise<InstalledView | undefined> {
  const nowMs = performance.now()
  if (cached === undefined || nowMs - cached.atMs > maxAgeMs) cached = { atMs: nowMs, view: readInstalledView(copy) }
  return await cached.view
}

async function readInstalledView(copy: string): Promise<InstalledView | undefined> {
  const manifest = readManifest(copy)
  if (manifest === undefined) return undefined
  const view = { folder: manifest.root, running: manifest.version }
  return hasChanged(manifest, copy) ? { ...view, newer: await versionIn(manifest) } : view
}

function hasChanged(source: Source, copy: string): boolean {
  try {
    if (isUpToDate(ownFiles, source, copy, false)) return false
    if (stampsWhenChanged !== undefined && areStampsCurrent(source.root, stampsWhenChanged)) return true
    const currentStamps = stampsOf(source.root, ownFiles(source), false)
    if (isUpToDate(ownFiles, source, copy, true)) return false
    stampsWhenChanged = currentStamps
    return true
  } catch {
    // The installation is being updated, or has been removed.
    return true
  }
}

/** The installation's version, with its commit if that can be read. */
export async function versionIn({ root, isPackage }: Source): Promise<string> {
  try {
    const { version } = JSON.parse(await readFile(join(root, 'package.json'), 'utf8')) as { version: string }
    const commit = await (isPackage ? packageCommit(root) : checkedOutCommit(root)).catch(() => '')
    return commit === '' ? version : `${version} (${commit.slice(0, 12)})`
  } catch {
    return 'no version'
  }
}

async function packageCommit(root: string): Promise<string> {
  return (JSON.parse(await readFile(join(root, 'dist', 'source.json'), 'utf8')) as { commit: string }).commit
}

async function checkedOutCommit(root: string): Promise<string> {
  // Without `safe.directory`, git run as root refuses to read another user's clone.
  const { stdout } = await execute('git', ['-c', 'safe.directory=*', 'rev-parse', 'HEAD'], { cwd: root })
  return stdout.trim()
}
