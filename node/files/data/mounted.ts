/**
 * Returns the comment line that declares a mounted directory in the shell command generated from a SkyPilot task file.
 * Being part of the command, it is preserved in job files and saved jobs.
 */
import { hash } from 'node:crypto'
import { type MountTree, readMountTree } from './mount-tree.ts'

export function mountComment(name: string, tree: MountTree): string {
  return `# mount ${name} ${digestsOf(tree).join(' ')}`
}

/** Two digests: one of the links, and one of the empty directories and executables. */
function digestsOf({ links, emptyFolders, programs }: MountTree): string[] {
  const lists = [[links.map(({ path, target }) => `${path}\0${target}`)], [emptyFolders, programs]]
  return lists.map((listed) => hash('sha256', JSON.stringify(listed.map((paths) => paths.toSorted()))).slice(0, 16))
}

function recordedDigests(command: readonly string[], name: string): string[] | undefined {
  const suffixes = command.flatMap((arg) => arg.split(`\n# mount ${name} `).slice(1))
  return suffixes.map((suffix) => /^([0-9a-f]{16}) ([0-9a-f]{16})\n/.exec(suffix)?.slice(1)).find(Boolean)
}

/**
 * Compares the mount recorded in the command with the current directory. Returns 'links' if the links differ, 'others'
 * if empty directories or executables differ, otherwise undefined.
 */
export function outdatedInMount(
  name: string,
  source: string,
  command: readonly string[]
): 'links' | 'others' | undefined {
  const recorded = recordedDigests(command, name)
  if (recorded === undefined) return undefined
  const [linksDigest, othersDigest] = digestsOf(readMountTree(source))
  if (linksDigest !== recorded[0]) return 'links'
  return othersDigest === recorded[1] ? undefined : 'others'
}
