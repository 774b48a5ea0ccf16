/**
 * A node that runs as root, as a provider's does. A command run without sudo uses another data directory, and so talks
 * to another node.
 */
import { statSync } from 'node:fs'
import { asRoot } from '../../core/installation.ts'
import { readText } from '../../machine/privileged/host/read.ts'
import { plain, shellWord } from '../format/text.ts'

export interface RootsNode {
  pid: number
  dataDir: string
}

const ROOTS_DATA_DIR = '/root/.local/share/swarm'

/**
 * Finds root's running node, unless this process is root too. Only root can read its data directory, but /proc/net/unix
 * shows everyone the path at which its socket was bound, which ends in the pid (see `listenOn`).
 */
export function findRootsNode(): RootsNode | undefined {
  if (process.getuid?.() === 0) return undefined
  return [...readText('/proc/net/unix').matchAll(/^(?:\S+ +){7}(\/.*)\/swarm\.sock\.([0-9]+)$/gm)]
    .map(([, dataDir = '', pid]) => ({ pid: Number(pid), dataDir }))
    .find(isOwnedByRoot)
}

/**
 * With the mount option `hidepid`, other users' processes are invisible, so this falls back to comparing the data
 * directory.
 */
function isOwnedByRoot({ pid, dataDir }: RootsNode): boolean {
  try {
    return statSync(`/proc/${pid}`).uid === 0
  } catch {
    return dataDir === ROOTS_DATA_DIR
  }
}

/**
 * The command line that reaches root's node.
 * @param subcommand the command without `swarm`
 */
export function withSudo({ dataDir }: RootsNode, subcommand = '…'): string {
  return asRoot(dataDir === ROOTS_DATA_DIR ? subcommand : `${subcommand} --data-dir ${shellWord(plain(dataDir))}`)
}

/** The warning that this command does not affect root's node. */
export function rootsNodeNote(node: RootsNode, subcommand?: string): string {
  return `root's node is running on this machine (pid ${node.pid}), but without sudo you use a separate node of your own; for root's: ${withSudo(node, subcommand)}`
}
