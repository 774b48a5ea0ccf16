/**
 * Hard links to files of lower layers. Each layer is a folder of its own, so such a link becomes a copy of the file, as it
 * does in an overlay once it is written to.
 */
import { chmod, copyFile, mkdir, readlink, writeFile } from 'node:fs/promises'
import { join, posix } from 'node:path'
import { ImageUseError, ImageUseErrorCode } from './errors.ts'
import { highest, realPathIn } from './layer-files.ts'

/** A layer has hard links to files that it does not have. */
export class MissingTargets extends ImageUseError {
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
  /** As the layer names them. */
  paths: readonly string[]
  /** Host folders, the highest first. */
  layers: readonly string[]
}

/**
 * Puts the targets where `unpack.py` finds them. Those that the lower layers lack too are left out.
 * @param claim called with the size of each file before it is copied
 */
export async function offerTargets(
  { paths, layers }: LinkTargets,
  folder: string,
  claim: (bytes: number) => Promise<void>
): Promise<void> {
  const offered: Array<[string, object]> = []
  await mkdir(join(folder, 'lower'))
  await chmod(join(folder, 'lower'), 0o755)
  for (const [index, path] of paths.entries()) {
    const real = posix.join(realPathIn(layers, posix.dirname(path)), posix.basename(path))
    const { layer = '', found } = highest(layers, real) ?? {}
    if (found?.isSymbolicLink() === true) offered.push([path, { link: await readlink(join(layer, real)) }])
    if (found?.isFile() !== true) continue
    await claim(found.size)
    const file = join('lower', String(index))
    await copyFile(join(layer, real), join(folder, file))
    await chmod(join(folder, file), 0o644)
    offered.push([path, { file, mode: found.mode & 0o777, time: found.mtimeMs / 1000 }])
  }
  await writeFile(join(folder, 'lower.json'), JSON.stringify(Object.fromEntries(offered)))
  await chmod(join(folder, 'lower.json'), 0o644)
}
