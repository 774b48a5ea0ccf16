/**
 * Reads files in unpacked image layers. Their content is untrusted, so symlinks are never followed on the host, where
 * they could point to its files.
 */
import { lstatSync, readdirSync, readFileSync, readlinkSync, type Stats } from 'node:fs'
import { join, posix } from 'node:path'

const MAX_FILE_BYTES = 1 << 20
const MAX_LINKS = 40
const MAX_NAME_BYTES = 255

/** Lists a directory in a layer. Returns an empty list if it does not exist, or its path contains a symlink. */
export function namesInLayer(layer: string, path: string): string[] {
  return lstatInLayer(layer, path)?.isDirectory() === true ? readdirSync(join(layer, path)) : []
}

/**
 * Reads a file from the topmost layer that has it. Returns '' for a symlink, a large file, or a file that the layer
 * deletes.
 */
export function readFromLayers(layers: readonly string[], path: string): string {
  for (const layer of layers) {
    const found = lstatInLayer(layer, path)
    if (found === undefined) continue
    return found?.isFile() === true && found.size <= MAX_FILE_BYTES ? readFileSync(join(layer, path), 'latin1') : ''
  }
  return ''
}

/** Like `lstat` in the image. The path must be absolute, with no symlinks in its parent directories. */
export function statIn(layers: readonly string[], path: string): Stats | undefined {
  return findInTopmostLayer(layers, path)?.found
}

/** Resolves the symlinks in an absolute path within the image. */
export function realPathIn(layers: readonly string[], path: string): string {
  const rest = path.split('/')
  let resolved = '/'
  for (let links = 0; rest.length > 0; ) {
    const nextPath = posix.join(resolved, rest.shift() ?? '')
    const { layer = '', found } = findInTopmostLayer(layers, nextPath) ?? {}
    if (found?.isSymbolicLink() === true && links++ < MAX_LINKS) {
      const target = readlinkSync(join(layer, nextPath))
      if (target.startsWith('/')) resolved = '/'
      rest.unshift(...target.split('/'))
    } else resolved = nextPath
  }
  return resolved
}

/**
 * Finds the topmost layer that has an entry at a path. The path must be absolute, with no symlinks in its parent
 * directories.
 */
export function findInTopmostLayer(
  layers: readonly string[],
  path: string
): { layer: string; found: Stats } | undefined {
  for (const layer of layers) {
    const found = lstatInLayer(layer, path.slice(1))
    // A character device is an overlayfs whiteout, which marks a deleted file.
    if (found !== undefined) return found === null || found.isCharacterDevice() ? undefined : { layer, found }
  }
  return undefined
}

/**
 * Like `lstat` in one layer. Returns undefined if the layer has no such entry, and null if a parent is not a directory.
 */
function lstatInLayer(layer: string, path: string): Stats | null | undefined {
  const [first = '', ...rest] = path.split('/')
  if (Buffer.byteLength(first) > MAX_NAME_BYTES || first.includes('\0')) return undefined
  const found = lstatSync(join(layer, first), { throwIfNoEntry: false })
  if (found === undefined || rest.length === 0) return found
  return found.isDirectory() ? lstatInLayer(join(layer, first), rest.join('/')) : null
}
