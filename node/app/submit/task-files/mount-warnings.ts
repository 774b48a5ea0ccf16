/** Warns where a mount, which is uploaded as a dataset, differs from the local files. */
import { basename, join } from 'node:path'
import { peekText } from '../../../core/disk/text-file.ts'
import type { MountTree } from '../../../files/data/mount-tree.ts'
import { somePaths } from '../../../files/data/scan.ts'

export function copiedLinksWarnings({ outwardLinks }: MountTree, target: string): string[] {
  if (outwardLinks.length === 0) return []
  return [
    `in ${target}, symlinks that lead out of the mount become copies of their targets: ${somePaths(outwardLinks)}`
  ]
}

export function swarmignoreWarnings({ files }: MountTree, source: string): string[] {
  const hasExcludeRules = (path: string): boolean =>
    basename(path) === '.swarmignore' && /^[^\s#!]/m.test(peekText(join(source, path)))
  if (!files.some(hasExcludeRules)) return []
  return [`.swarmignore excludes nothing from a mount; move what must stay here out of ${source}`]
}

/** Lists how a read-only dataset differs from the mount's files. `programs` are the executable files. */
export function readOnlyWarning({ programs, links, emptyFolders }: MountTree, target: string): string {
  const differences = ['an extra file .complete']
  if (programs.length > 0) differences.push(`no executable bit on ${somePaths(programs)}`)
  if (links.length > 0) differences.push(`copies instead of the symlinks ${somePaths(links.map(({ path }) => path))}`)
  if (emptyFolders.length > 0) differences.push('no empty directories')
  return `${target} is a read-only dataset, so it has ${differences.join(', and ')}; to avoid that, mount it below ~ or /tmp`
}
