/** Brings a clone to the newest commit of its branch, and its packages with it. */
import { execFile, execFileSync } from 'node:child_process'
import { existsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { quietly, step } from '../../setup/progress.mjs'
import { TYPED } from '../../../core/installation.ts'
import { isWritable } from '../../../machine/privileged/host/read.ts'
import { internalError } from '../../command/errors.ts'
import { shellWord } from '../../format/text.ts'
import { count } from '../../format/units.ts'

const SHOWN_FILES = 5

/** @throws CliError with the command that helps, before anything was changed or after git has refused */
export async function updateClone(root: string): Promise<void> {
  const inClone = `git -C ${shellWord(root)}`
  if (!existsSync(join(root, '.git')))
    throw internalError(
      'ERR_UPDATE_SOURCE',
      `${root} is neither a clone nor an npm package`,
      'install the new version the same way you installed this one'
    )
  const owner = ownerOf(root)
  if (!isWritable(join(root, '.git')))
    throw internalError(
      'ERR_UPDATE_DENIED',
      `${root} belongs to user ${owner.uid}`,
      `sudo -u '#${owner.uid}' ${inClone} pull --ff-only`
    )
  const changed = (await git(root, 'status', '--porcelain', '--untracked-files=no')).split('\n').filter(Boolean)
  if (changed.length > 0) {
    const names = changed.slice(0, SHOWN_FILES).map((line) => line.slice(3))
    const more = changed.length > SHOWN_FILES ? ', …' : ''
    throw internalError(
      'ERR_UPDATE_CHANGED',
      `${count(changed.length, 'file')} in ${root} ${changed.length === 1 ? 'has' : 'have'} local changes: ${names.join(', ')}${more}`,
      `stash them: ${inClone} stash   (and restore them after the update: ${inClone} stash pop)`
    )
  }
  const before = (await git(root, 'rev-parse', 'HEAD')).trim()
  await step('git pull', () => git(root, 'pull', '--ff-only', '--quiet')).catch((error: Error) => {
    throw internalError(
      'ERR_UPDATE_PULL',
      `git cannot update ${root}: ${error.message}`,
      pullHint(error.message, inClone)
    )
  })
  const install = [join(root, 'scripts', 'bootstrap.mjs'), 'install']
  // Does nothing if the packages are those that the new version needs.
  const installed = step('npm packages', () => quietly(process.execPath, install, { cwd: root, ...asOwner(root) }))
  await installed.catch(async (error: Error) => {
    // The next update would otherwise find nothing to do, and leave out what follows the packages.
    await git(root, 'reset', '--quiet', '--keep', before)
    throw internalError(
      'ERR_UPDATE_PACKAGES',
      `the packages of the new version cannot be installed, so ${root} was rolled back to the old version: ${error.message}`,
      `${TYPED.swarm} update`
    )
  })
}

function pullHint(problem: string, inClone: string): string {
  if (/fast-forward|diverg/i.test(problem)) return `rebase your commits onto the new ones: ${inClone} pull --rebase`
  if (/not currently on a branch|no tracking information/i.test(problem))
    return `switch to a branch with an upstream: ${inClone} switch main`
  return `try it yourself: ${inClone} pull --ff-only`
}

/** Runs git, which says in English what is wrong. @throws Error with its words */
async function git(root: string, ...words: string[]): Promise<string> {
  const { env, ...user } = asOwner(root)
  const options = { cwd: root, ...user, env: { ...env, LC_ALL: 'C' }, encoding: 'utf8' as const }
  return await new Promise((resolve, reject) => {
    execFile('git', words, options, (error, stdout, stderr) =>
      error === null ? resolve(stdout) : reject(new Error(stderr.trim().split('\n')[0] || error.message))
    )
  })
}

/**
 * Root updates a user's clone as that user, so that its files stay the user's, and that user's settings of git and npm count:
 * they may have the password or the proxy without which nothing can be fetched.
 */
function asOwner(root: string): { uid?: number; gid?: number; env: NodeJS.ProcessEnv } {
  const { uid, gid } = ownerOf(root)
  if (process.getuid?.() !== 0 || uid === 0) return { env: process.env }
  const proxies = Object.entries(process.env).filter(([name]) => /_proxy$/i.test(name))
  return { uid, gid, env: { ...Object.fromEntries(proxies), PATH: process.env['PATH'], HOME: homeOf(uid, gid) } }
}

function homeOf(uid: number, gid: number): string {
  // Node has no function for the home of another user.
  return execFileSync(process.execPath, ['-p', 'os.homedir()'], { uid, gid, env: {}, encoding: 'utf8' }).trim()
}

function ownerOf(path: string): { uid: number; gid: number } {
  return statSync(path)
}
