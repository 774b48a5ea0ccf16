/** Tells whether the folder from which this node was started has another version by now. */
import type * as z from 'zod'
import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { isUpToDate, look as stampsOf } from './changes.ts'
import { ownFiles } from './files.ts'
import { readManifest, type Source } from './manifest.ts'
import { areSame, type Stamps } from './stamps.ts'
import type { InstalledSchema } from './schema.ts'

const execute = promisify(execFile)

/** The running and the installed version of Swarm. */
export type InstalledView = z.infer<typeof InstalledSchema>

/** An answer counts for this long. Some programs ask for a node's status ten times a second, and each look takes 3 ms. */
const FRESH_MS = 250

/** What the folder was like when it was found to have other files. To read them all takes ten times as long as to look. */
let changed: Stamps | undefined

let latest: { atMs: number; view: Promise<InstalledView | undefined> } | undefined

/**
 * @param copy the folder of the files that this process uses. Resolves with undefined if that is no copy.
 * @param freshMs how old an earlier answer may be
 */
export async function installedView(copy: string, freshMs = FRESH_MS): Promise<InstalledView | undefined> {
  const nowMs = performance.now()
  if (latest === undefined || nowMs - latest.atMs > freshMs) latest = { atMs: nowMs, view: look(copy) }
  return await latest.view
}

async function look(copy: string): Promise<InstalledView | undefined> {
  const manifest = readManifest(copy)
  if (manifest === undefined) return undefined
  const view = { folder: manifest.root, running: manifest.version }
  return hasChanged(manifest, copy) ? { ...view, newer: await versionIn(manifest) } : view
}

function hasChanged(source: Source, copy: string): boolean {
  try {
    if (isUpToDate(ownFiles, source, copy, false)) return false
    if (changed !== undefined && areSame(source.root, changed)) return true
    const before = stampsOf(source.root, ownFiles(source), false)
    if (isUpToDate(ownFiles, source, copy, true)) return false
    changed = before
    return true
  } catch {
    // The folder is being changed, or is gone.
    return true
  }
}

/** Version and commit, as far as they can be read. */
export async function versionIn({ root, isPackage }: Source): Promise<string> {
  try {
    const { version } = JSON.parse(await readFile(join(root, 'package.json'), 'utf8')) as { version: string }
    const commit = await (isPackage ? builtFrom(root) : checkedOut(root)).catch(() => '')
    return commit === '' ? version : `${version} (${commit.slice(0, 12)})`
  } catch {
    return 'no version'
  }
}

async function builtFrom(root: string): Promise<string> {
  return (JSON.parse(await readFile(join(root, 'dist', 'source.json'), 'utf8')) as { commit: string }).commit
}

async function checkedOut(root: string): Promise<string> {
  // Without `safe.directory`, git refuses to read a user's clone for root.
  const { stdout } = await execute('git', ['-c', 'safe.directory=*', 'rev-parse', 'HEAD'], { cwd: root })
  return stdout.trim()
}
