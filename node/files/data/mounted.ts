/** The line by which the command of a converted task names a mount. So job files and saved jobs have it too. */
import { hash } from 'node:crypto'
import { type MountTree, readMountTree } from './mount-tree.ts'

export function mountComment(name: string, tree: MountTree): string {
  return `# mount ${name} ${digestsOf(tree).join(' ')}`
}

/** One of the links, and one of the empty directories and executables. */
function digestsOf({ links, emptyFolders, programs }: MountTree): string[] {
  const lists = [[links.map(({ path, target }) => `${path}\0${target}`)], [emptyFolders, programs]]
  return lists.map((listed) => hash('sha256', JSON.stringify(listed.map((paths) => paths.toSorted()))).slice(0, 16))
}

function digestsIn(command: readonly string[], name: string): string[] | undefined {
  const rests = command.flatMap((word) => word.split(`\n# mount ${name} `).slice(1))
  return rests.map((rest) => /^([0-9a-f]{16}) ([0-9a-f]{16})\n/.exec(rest)?.slice(1)).find(Boolean)
}

/** Whether the command makes the links, empty directories and executable bits of this dataset. */
export function isMounted(name: string, command: readonly string[]): boolean {
  return digestsIn(command, name) !== undefined
}

/** What the command would make differently from what the directory has now. Undefined if nothing. */
export function outdatedInMount(
  name: string,
  source: string,
  command: readonly string[]
): 'links' | 'others' | undefined {
  const converted = digestsIn(command, name)
  if (converted === undefined) return undefined
  const [links, others] = digestsOf(readMountTree(source))
  if (links !== converted[0]) return 'links'
  return others === converted[1] ? undefined : 'others'
}
