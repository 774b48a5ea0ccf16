/** Warns where a mount, which is uploaded as a dataset, differs from the local files or contains passwords. */
import { existsSync, lstatSync, readdirSync, statSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { peekText } from '../../../core/disk/text-file.ts'
import { passwordWarnings } from '../../../files/archive/passwords.ts'
import { scan, somePaths } from '../../../files/data/scan.ts'
import type { Conversion } from './conversion.ts'

/** @param paths every path under the directory `source` */
export function directoryWarnings(source: string, paths: readonly string[], target: string): string[] {
  const statsOf = (path: string) => lstatSync(join(source, path), { throwIfNoEntry: false })
  const links = paths.filter((path) => statsOf(path)?.isSymbolicLink())
  // Only hidden ones: the node already reports the other empty directories of a dataset.
  const empty = paths.filter(
    (path) => /(^|\/)\./.test(path) && statsOf(path)?.isDirectory() && readdirSync(join(source, path)).length === 0
  )
  const warnings: string[] = []
  if (links.length > 0) warnings.push(`in ${target}, symlinks become copies of their targets: ${somePaths(links)}`)
  if (empty.length > 0) warnings.push(`in ${target}, empty directories are missing: ${somePaths(empty)}`)
  if (paths.some((path) => /(^|\/)\.swarmignore$/.test(path) && /^[^\s#!]/m.test(peekText(join(source, path)))))
    warnings.push(`.swarmignore excludes nothing from a mount; move what must stay here out of ${source}`)
  return warnings
}

export function readOnlyWarning(target: string, programs: readonly string[]): string {
  const modes = programs.length === 0 ? '' : `, and no executable bit on ${somePaths(programs)}`
  return `${target} is a read-only dataset, so it has an extra file .complete${modes}; to avoid that, mount it below ~ or /tmp`
}

export async function passwordsInMounts({ job }: Conversion): Promise<string[]> {
  const warnings: string[] = []
  for (const source of new Set(
    Object.values(job.data ?? {})
      .map(String)
      .filter(existsSync)
  )) {
    const dir = statSync(source).isDirectory() ? source : dirname(source)
    // The node reports what cannot be uploaded.
    const files = await scan(resolve(source)).catch(() => [])
    const found = await passwordWarnings(
      resolve(dir),
      files.map(({ path, stamp }) => ({ path, sizeBytes: stamp.sizeBytes })),
      (name) => `add !${name} to ${join(dir, '.swarmignore')}`
    )
    warnings.push(...found.map((warning) => `in the mount ${source}, ${warning}`))
  }
  return warnings
}
