/**
 * Measures untrusted directories with the host's `du`, which follows no symlinks. uutils' `du`, Ubuntu's since 25.10,
 * overflows its stack in deeply nested directories. If `du` dies, the slower `find` measures instead.
 */
import { PrivilegedError } from '../error.ts'
import { type CommandResult, runUnchecked } from './command.ts'

type Argv = [string, ...string[]]
type Unit = 'kib' | 'inodes'
type Run = (argv: Argv) => Promise<CommandResult>

/**
 * The KiB or inodes that the folders take together. Files that cannot be read, or vanish meanwhile, do not count.
 * @param folders absolute paths
 * @param run runs a tool where the folders are visible
 */
export async function du(folders: string[], unit: Unit, run: Run = runUnchecked): Promise<number> {
  const { code, stdout } = await run(['du', '-sx0', unit === 'kib' ? '-k' : '--inodes', '--', ...folders])
  if (code !== null) return sumOfSizes(stdout.split('\0'))
  const listing = await run(['find', ...folders, ...listSizes(unit)])
  if (listing.code === null)
    throw new PrivilegedError('tool-failed', `cannot measure ${folders.join(', ')}: du and find were ended by signals`)
  return sumOfListing(listing.stdout)
}

/** The KiB of the files and folders that a `find` command selects. */
export async function duOfFound(find: Argv, run: Run = runUnchecked): Promise<number> {
  const { stdout, stderr } = await run([...find, '-exec', 'du', '-skx0', '{}', '+'])
  if (!stderr.includes('terminated by signal')) return sumOfSizes(stdout.split('\0'))
  return sumOfListing((await run([...find, '-exec', 'find', '{}', ...listSizes('kib'), ';'])).stdout)
}

/** The arguments with which `find` prints the size, device and inode of each file. */
function listSizes(unit: Unit): string[] {
  return ['-xdev', '-printf', `${unit === 'kib' ? '%k' : '1'} %D %i\\n`]
}

/** The names of one file give equal lines, which count once. */
function sumOfListing(listing: string): number {
  return sumOfSizes([...new Set(listing.split('\n'))])
}

function sumOfSizes(lines: string[]): number {
  return lines.reduce((sum, line) => sum + (Number.parseInt(line, 10) || 0), 0)
}
