/** What changes under sudo: the PATH, and the owner of new files. Plain JavaScript, for npm scripts on Node 20. */
import { spawnSync } from 'node:child_process'
import { existsSync, realpathSync, statSync } from 'node:fs'
import { join } from 'node:path'

/** Where sudo looks for commands on most systems. It does not use the caller's PATH. */
export const SUDO_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'

/**
 * Where commands write in a clone. Python leaves its caches among the sources. The rest of the clone is left alone,
 * because it may hold root's data directory or settings.
 */
const WRITTEN_FOLDERS = [
  'node_modules/.cache',
  '.mypy_cache',
  '.ruff_cache',
  'node',
  'scripts',
  'testnet',
  'dist',
  'out',
  'demo-output',
  'example-output',
  'swarm-results'
]

/**
 * Whether `sudo NAME` runs this file. It does not if the file was installed with nvm.
 * @param {string} name
 * @param {string} file a path without links
 */
export function sudoFinds(name, file) {
  const folder = SUDO_PATH.split(':').find((each) => existsSync(join(each, name)))
  return folder !== undefined && realpathSync(join(folder, name)) === file
}

/**
 * Whether this process is root's, and the folder is another user's.
 * @param {string} folder
 */
export function isRootInUsersFolder(folder) {
  return process.getuid?.() === 0 && (statSync(folder, { throwIfNoEntry: false })?.uid ?? 0) !== 0
}

/**
 * Gives what root has written in a user's clone to that user, who could otherwise neither update nor delete it.
 * @param {string} clone
 * @param {string[]} folders
 */
export function returnToOwner(clone, folders = WRITTEN_FOLDERS) {
  if (!isRootInUsersFolder(clone)) return
  const { uid, gid } = statSync(clone)
  // Another administrator's results are not the owner's.
  if (Number(process.env.SUDO_UID ?? uid) !== uid) return
  // -P follows no links, which a job's result may contain. Folders that do not exist are no reason to complain.
  const args = ['-RP', ...(process.platform === 'linux' ? ['--from=0'] : []), `${uid}:${gid}`, ...folders]
  spawnSync('chown', args, { cwd: clone, env: { PATH: SUDO_PATH }, stdio: 'ignore', timeout: 120_000 })
}
