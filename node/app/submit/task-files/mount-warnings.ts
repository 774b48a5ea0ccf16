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

export function readOnlyWarning(target: string): string {
  return `${target} is a read-only dataset, so it has an extra file .complete; to avoid that, mount it below ~ or /tmp`
}
