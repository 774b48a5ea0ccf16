/**
 * Handles hard links to files in lower layers. Each layer is a separate directory, so such a link becomes a copy of the
 * file, as it would in overlayfs on the first write.
 */
import { chmod, copyFile, mkdir, readlink, writeFile } from 'node:fs/promises'
import { join, posix } from 'node:path'
import { ImageUseError, ImageUseErrorCode } from './errors.ts'
import { findInTopmostLayer, realPathIn } from './layer-files.ts'

/** A layer has hard links to files that it does not contain. */
export class MissingLinkTargetsError extends ImageUseError {
  readonly targets: readonly string[]

  constructor(layer: string, targets: readonly string[]) {
    super(
      ImageUseErrorCode.broken,
      `${layer} cannot be unpacked: it has a hard link to ${targets[0]}, which is not a file of the image`
    )
    this.targets = targets
  }
}

/** Files of lower layers that a layer links to. */
export interface LinkTargets {
  /** The paths as they appear in the layer. */
  paths: readonly string[]
  /** The lower layers' host directories, topmost first. */
  layers: readonly string[]
}

/**
 * Copies the link targets to where `unpack.py` expects them. Skips targets that the lower layers lack too.
 * @param claim reserves disk space; called with each file's size before it is copied
 */
export async function stageLinkTargets(
  { paths, layers }: LinkTargets,
  folder: string,
  claim: (bytes: number) => Promise<void>
): Promise<void> {
  const staged: Array<[string, object]> = []
  await mkdir(join(folder, 'lower'))
  await chmod(join(folder, 'lower'), 0o755)
  for (const [index, path] of paths.entries()) {
    const realPath = posix.join(realPathIn(layers, posix.dirname(path)), posix.basename(path))
    const { layer = '', found } = findInTopmostLayer(layers, realPath) ?? {}
    if (found?.isSymbolicLink() === true) staged.push([path, { link: await readlink(join(layer, realPath)) }])
    if (found?.isFile() !== true) continue
    await claim(found.size)
    const file = join('lower', String(index))
    await copyFile(join(layer, realPath), join(folder, file))
    await chmod(join(folder, file), 0o644)
    staged.push([path, { file, mode: found.mode & 0o777, time: found.mtimeMs / 1000 }])
  }
  await writeFile(join(folder, 'lower.json'), JSON.stringify(Object.fromEntries(staged)))
  await chmod(join(folder, 'lower.json'), 0o644)
}
