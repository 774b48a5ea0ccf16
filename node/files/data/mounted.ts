/** The line by which the command of a converted task names a mount. So job files and saved jobs have it too. */
import { hash } from 'node:crypto'
import { type MountTree, readMountTree } from './mount-tree.ts'

export function mountComment(name: string, { links, emptyFolders, programs }: MountTree): string {
  const listed = [links.map(({ path, target }) => `${path}\0${target}`), emptyFolders, programs]
  const digest = hash('sha256', JSON.stringify(listed.map((paths) => paths.toSorted())))
  return `# mount ${name} ${digest.slice(0, 16)}`
}

/** Whether the command makes the links, empty directories and executable bits of this dataset. */
export function isMounted(name: string, command: readonly string[]): boolean {
  const digests = command.flatMap((word) => word.split(`\n# mount ${name} `).slice(1))
  return digests.some((rest) => /^[0-9a-f]{16}\n/.test(rest))
}

/** Whether the command would make other ones than the directory has now. */
export function isOutdatedMount(name: string, source: string, command: readonly string[]): boolean {
  if (!isMounted(name, command)) return false
  const comment = mountComment(name, readMountTree(source))
  return !command.some((word) => word.includes(comment))
}
