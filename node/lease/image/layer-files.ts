/**
 * Looks into unpacked layers of images. Strangers chose what is in them, so no link is followed: it could lead to files of this
 * host.
 */
import { lstatSync, readdirSync, readFileSync, readlinkSync, type Stats } from 'node:fs'
import { join, posix } from 'node:path'

const MAX_FILE_BYTES = 1 << 20
const MAX_LINKS = 40
const MAX_NAME_BYTES = 255

/** The names in a folder of a layer. None if it has no such folder, or a link on the way to it. */
export function namesInLayer(layer: string, path: string): string[] {
  return find(layer, path)?.isDirectory() === true ? readdirSync(join(layer, path)) : []
}

/** The text of a file in the highest layer that has it. Empty for a link, a large file and one that the layer deletes. */
export function readFromLayers(layers: readonly string[], path: string): string {
  for (const layer of layers) {
    const found = find(layer, path)
    if (found === undefined) continue
    return found?.isFile() === true && found.size <= MAX_FILE_BYTES ? readFileSync(join(layer, path), 'latin1') : ''
  }
  return ''
}

/** What the image has at an absolute path without links on the way. */
export function statIn(layers: readonly string[], path: string): Stats | undefined {
  return highest(layers, path)?.found
}

/** An absolute path with its links resolved inside the image. */
export function realPathIn(layers: readonly string[], path: string): string {
  const rest = path.split('/')
  let real = '/'
  for (let links = 0; rest.length > 0; ) {
    const step = posix.join(real, rest.shift() ?? '')
    const { layer = '', found } = highest(layers, step) ?? {}
    if (found?.isSymbolicLink() === true && links++ < MAX_LINKS) {
      const target = readlinkSync(join(layer, step))
      if (target.startsWith('/')) real = '/'
      rest.unshift(...target.split('/'))
    } else real = step
  }
  return real
}

/** The highest layer that has something at an absolute path without links on the way. */
export function highest(layers: readonly string[], path: string): { layer: string; found: Stats } | undefined {
  for (const layer of layers) {
    const found = find(layer, path.slice(1))
    // A character device marks a deleted file.
    if (found !== undefined) return found === null || found.isCharacterDevice() ? undefined : { layer, found }
  }
  return undefined
}

/** What a layer has at a path. Undefined if it says nothing about it, and null if something on the way is no folder. */
function find(layer: string, path: string): Stats | null | undefined {
  const [first = '', ...rest] = path.split('/')
  if (Buffer.byteLength(first) > MAX_NAME_BYTES || first.includes('\0')) return undefined
  const found = lstatSync(join(layer, first), { throwIfNoEntry: false })
  if (found === undefined || rest.length === 0) return found
  return found.isDirectory() ? find(join(layer, first), rest.join('/')) : null
}
