/**
 * Keeps a node's bundles in the clone, so that other homes and users need not build them again. An entry is one file,
 * named after the content of all inputs. It is not flushed: its checksum reveals what a power loss has left of it.
 */
import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import { dirname, join } from 'node:path'
import { deserialize, serialize } from 'node:v8'
import { copiedFiles, ownFiles, packageFiles } from '../node/core/code/files.ts'
import { withFileLock } from '../node/core/disk/file-lock.ts'
import { replaceFileSync } from '../node/core/disk/replace-file.ts'

/** The cache, relative to the clone. */
export const BUNDLE_CACHE = 'node_modules/.cache/node-bundle'
/** An entry has about 10 MB. A few let a developer switch between branches. */
export const MAX_ENTRIES = 3
const LOCK = 'lock'
/** The lock's pid may be from another container, where it says nothing about whether the holder still runs. */
const MAX_WAIT_MS = 60_000
const CHECKSUM_BYTES = 32

/**
 * Fills `copy/bundle` from the clone's cache, or else with `build`.
 * @param copy a copy of the clone, nested in the copy of its packages (see node/core/code/copies.ts)
 */
export async function withBundleCache(clone: string, copy: string, build: () => Promise<void>): Promise<void> {
  const cache = join(clone, BUNDLE_CACHE)
  const bundle = join(copy, 'bundle')
  const key = keyOf(clone, copy)
  if (restore(clone, key, bundle)) return
  if (!prepareForWriting(clone)) return await build()
  let hasLock = false
  const buildOnce = async (): Promise<void> => {
    hasLock = true
    if (restore(clone, key, bundle)) return
    await build()
    store(cache, key, bundle)
  }
  try {
    await withFileLock(join(cache, LOCK), buildOnce, () => {}, AbortSignal.timeout(MAX_WAIT_MS))
  } catch (error) {
    if (hasLock) throw error
    await buildOnce()
  }
}

/** The lockfile stands for the dev dependencies, which a copy lacks: esbuild, and the dashboard's packages. */
function keyOf(clone: string, copy: string): string {
  const hash = createHash('sha256')
  const add = (root: string, paths: string[]): void => {
    for (const path of paths) {
      const content = fs.readFileSync(join(root, path))
      hash.update(`${path}\0${content.length}\0`).update(content)
    }
  }
  const packagesCopy = dirname(dirname(copy))
  const packages = packageFiles({ root: packagesCopy, isPackage: false })
  const bundlers = fs.globSync('scripts/bundle*.ts', { cwd: clone, exclude: ['**/*.test.ts'] }).sort()
  add(clone, bundlers)
  add(copy, ownFiles({ root: copy, isPackage: false }).files)
  add(packagesCopy, packages.files)
  // What `npm link` points to is not in the copy.
  for (const link of packages.links) {
    const target = fs.realpathSync(join(packagesCopy, link))
    if (fs.statSync(target).isDirectory()) add(target, copiedFiles(target).files)
  }
  return hash.digest('hex').slice(0, 32)
}

/** Returns false if the entry is missing, damaged or not trusted. */
function restore(clone: string, key: string, bundle: string): boolean {
  const cache = join(clone, BUNDLE_CACHE)
  let files: [string, Buffer][]
  try {
    if (!isTrusted(clone, dirname(cache), cache, join(cache, key))) return false
    const entry = fs.readFileSync(join(cache, key))
    const body = entry.subarray(CHECKSUM_BYTES)
    if (!checksumOf(key, body).equals(entry.subarray(0, CHECKSUM_BYTES))) return false
    files = deserialize(body) as typeof files
  } catch {
    return false
  }
  // The entry comes last, since it marks a bundle as complete.
  const isEntry = ([path]: [string, Buffer]): number => Number(path === 'entry.js')
  for (const [path, content] of files.toSorted((a, b) => isEntry(a) - isEntry(b))) {
    fs.mkdirSync(dirname(join(bundle, path)), { recursive: true })
    fs.writeFileSync(join(bundle, path), content)
  }
  return true
}

/** Also removes the oldest entries. The temporary file of a killed writer counts as one. */
function store(cache: string, key: string, bundle: string): void {
  const body = serialize(copiedFiles(bundle).files.map((path) => [path, fs.readFileSync(join(bundle, path))]))
  const others = fs
    .readdirSync(cache)
    .filter((name) => name !== LOCK && name !== key)
    .map((name) => join(cache, name))
    .sort((a, b) => fs.lstatSync(b).mtimeMs - fs.lstatSync(a).mtimeMs)
  for (const path of others.slice(MAX_ENTRIES - 1)) fs.rmSync(path, { force: true })
  replaceFileSync(join(cache, key), Buffer.concat([checksumOf(key, body), body]), { mode: 0o644, isDurable: false })
}

function checksumOf(key: string, body: Buffer): Buffer {
  return createHash('sha256').update(key).update(body).digest()
}

/** Only the clone's owner and root write the cache. Other users would not trust what anybody else has written. */
function prepareForWriting(clone: string): boolean {
  const cache = join(clone, BUNDLE_CACHE)
  const { uid, gid } = fs.statSync(join(clone, 'node_modules'))
  if (![0, uid].includes(process.getuid?.() ?? -1)) return false
  try {
    for (const folder of [dirname(cache), cache]) {
      const isNew = fs.mkdirSync(folder, { recursive: true, mode: 0o755 }) !== undefined
      // The owner must be able to replace what root has written.
      if (isNew && process.getuid?.() === 0) fs.lchownSync(folder, uid, gid)
      if (!isTrusted(clone, folder)) return false
    }
    return true
  } catch {
    // The clone is read-only.
    return false
  }
}

/** Whether everybody who can write these paths can also replace the clone's packages, and so the code. */
function isTrusted(clone: string, ...paths: string[]): boolean {
  const code = fs.statSync(join(clone, 'node_modules'))
  return paths.every((path) => {
    const stats = fs.lstatSync(path)
    const allowedWriters = code.mode & (stats.gid === code.gid ? 0o022 : 0o002)
    return !stats.isSymbolicLink() && [0, code.uid].includes(stats.uid) && (stats.mode & 0o022 & ~allowedWriters) === 0
  })
}
