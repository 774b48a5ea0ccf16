/**
 * To hash a wheel in a `find-links` directory, uv unpacks it, which takes 7 s for torch in every resolution. So uv is
 * given an HTML page of links instead of the directory. A directory can hold far more than one job needs, so the page
 * has placeholder hashes, and only the wheels that uv chooses are hashed.
 */
import { lstat, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import type { Digest } from '../../../../protocol/messages/messages.ts'
import { digestOfFile } from '../../../core/disk/file-bytes.ts'
import { digestOfText } from '../layer-names.ts'
import type { LockEntry } from './requirements.ts'

/** Caches each wheel's hash by path. An entry is valid while the file's placeholder is unchanged. */
const hashCache = new Map<string, { placeholder: Digest; sha256: Digest }>()

export interface LocalWheels {
  /** pip's environment variables, with the `find-links` directories replaced by the pages. */
  env: Record<string, string>
  /** The HTML pages to write to `$BUILD`, keyed by file name. */
  files: Record<string, string>
  /** Replaces the placeholders in uv's resolution with the real hashes. */
  withHashes: (lock: readonly LockEntry[]) => Promise<LockEntry[]>
}

export async function listLocalWheels(pip: Readonly<Record<string, string>>): Promise<LocalWheels> {
  const paths = new Map<Digest, string>()
  const files: Record<string, string> = {}
  const locations = pip['PIP_FIND_LINKS']?.split(' ') ?? []
  for (const [at, location] of locations.entries()) {
    const page = await pageOf(location, paths).catch(() => undefined)
    if (page === undefined) continue
    files[`links-${at}.html`] = page
    locations[at] = `$BUILD/links-${at}.html`
  }
  const hashOf = async (placeholder: Digest): Promise<Digest> => {
    const path = paths.get(placeholder)
    if (path === undefined) return placeholder
    const cached = hashCache.get(path)
    const sha256 = cached?.placeholder === placeholder ? cached.sha256 : await digestOfFile(path)
    hashCache.set(path, { placeholder, sha256 })
    return sha256
  }
  const withRealHashes = async (entry: LockEntry): Promise<LockEntry> => ({
    ...entry,
    hashes: await Promise.all(entry.hashes.map(hashOf))
  })
  return {
    env: locations.length === 0 ? pip : { ...pip, PIP_FIND_LINKS: locations.join(' ') },
    files,
    withHashes: async (lock) => await Promise.all(lock.map(withRealHashes))
  }
}

/**
 * Builds the page for a directory. Returns undefined if uv should read this location itself.
 * @param paths is filled with the wheel path of each placeholder
 */
async function pageOf(location: string, paths: Map<Digest, string>): Promise<string | undefined> {
  const dir = location.startsWith('file://') ? fileURLToPath(location) : location
  if (!dir.startsWith('/')) return undefined
  const entries = await readdir(dir, { withFileTypes: true })
  // A symlink may point outside uv's sandbox.
  if (entries.some((entry) => entry.isSymbolicLink())) return undefined
  const linkTo = async (path: string): Promise<string> => {
    const url = pathToFileURL(path).href.replaceAll('&', '%26')
    if (!path.endsWith('.whl')) return `<a href="${url}"></a>\n`
    const { ino, size, ctimeNs } = await lstat(path, { bigint: true })
    const placeholder = digestOfText(`${path} ${ino} ${size} ${ctimeNs}`)
    paths.set(placeholder, path)
    return `<a href="${url}#sha256=${placeholder}"></a>\n`
  }
  const filePaths = entries.flatMap((entry) => (entry.isFile() ? join(dir, entry.name) : []))
  return (await Promise.all(filePaths.map(linkTo))).join('')
}
