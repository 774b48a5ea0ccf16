/**
 * Finds the files of the managed environment (the shared venv) that installing a job's packages would have removed. The
 * job's packages are a layer that is mounted over that venv.
 */
import { readdir, readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { unlessMissing } from '../../../core/disk/missing.ts'
import { sitePackages } from '../layer-names.ts'
import { normalName } from '../packages/requirements.ts'
import type { PythonEnvironment } from '../python.ts'

/**
 * Returns paths relative to the venv, none of which contains another. An overlay must hide them, or it would merge two
 * versions of a package. They come from the managed environment's RECORD files, never from the layer's.
 */
export async function replacedPaths(
  managed: Pick<PythonEnvironment, 'path' | 'pythonMinor'>,
  layer: string
): Promise<string[]> {
  const site = sitePackages(managed)
  const names = new Set((await distributions(join(layer, site))).map(nameOf))
  const installed = await distributions(join(managed.path, site))
  const { replaced = [], kept = [] } = Object.groupBy(installed, (each) =>
    names.has(nameOf(each)) ? 'replaced' : 'kept'
  )
  if (replaced.length === 0) return []
  const filesOf = async (distInfoDirs: string[]): Promise<string[]> => {
    const records = await Promise.all(
      distInfoDirs.map((info) => readFile(join(managed.path, site, info, 'RECORD'), 'utf8'))
    )
    return [...records.join('\n').matchAll(/^"?(.+?)"?,[^,\n]*,\d*$/gm)].map(([, file = '']) => join(site, file))
  }
  // Packages share directories such as `google/`.
  const shared = new Set([site, 'bin', ...new Set((await filesOf(kept)).map(dirname))].flatMap(withParents))
  const topLevelPaths = (await filesOf(replaced)).flatMap(
    (file) => withParents(file).find((path) => !shared.has(path)) ?? []
  )
  return [...new Set(topLevelPaths)].filter((path) => path !== '..')
}

async function distributions(site: string): Promise<string[]> {
  return ((await readdir(site).catch(unlessMissing)) ?? []).filter((name) => name.endsWith('.dist-info'))
}

function nameOf(info: string): string {
  return normalName(info.replace(/-[^-]*\.dist-info$/, ''))
}

/** `a`, `a/b` and `a/b/c` for `a/b/c`. */
function withParents(path: string): string[] {
  return path.split('/').map((_, at, names) => names.slice(0, at + 1).join('/'))
}
