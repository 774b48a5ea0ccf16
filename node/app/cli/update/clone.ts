/** Brings a clone to the newest commit of its branch, and its packages with it. */
import { execFile, execFileSync } from 'node:child_process'
import { existsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { quietly, step } from '../../setup/progress.mjs'
import { TYPED } from '../../../core/installation.ts'
import { isWritable } from '../../../machine/privileged/host/read.ts'
import { type CliError, internalError } from '../../command/errors.ts'
import { shellWord } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import type { PreparedUpdate } from './prepared.ts'

const SHOWN_FILES = 5
/** The changelog is read from git's output. */
const MAX_OUTPUT_BYTES = 64 * 2 ** 20

/** Fetches the newest commit, and leaves the clone's files as they are. @throws CliError with the command that helps */
export async function prepareClone(root: string): Promise<PreparedUpdate> {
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
  const commit = await step('git fetch', () => fetchCommit(root)).catch((error: Error) => {
    throw pullError(root, error)
  })
  const hasChangelog = commit !== undefined && (await git(root, 'ls-tree', commit, 'CHANGELOG.md')) !== ''
  return {
    changelog: hasChangelog ? await git(root, 'show', `${commit}:CHANGELOG.md`) : '',
    install: () => installCommit(root, commit ?? 'HEAD')
  }
}

/** The newest commit of the upstream branch. Undefined if the clone has it already. */
async function fetchCommit(root: string): Promise<string | undefined> {
  await git(root, 'fetch', '--quiet')
  const commit = (await git(root, 'rev-parse', '--verify', '@{upstream}')).trim()
  const counts = await git(root, 'rev-list', '--left-right', '--count', `HEAD...${commit}`)
  const [ahead, behind] = counts.trim().split(/\s+/).map(Number)
  if (behind === 0) return undefined
  if (ahead !== 0) throw new Error('its branch has diverged from the upstream branch')
  return commit
}

/** Takes the commit whose changelog was shown, even if the upstream branch has moved since. */
async function installCommit(root: string, commit: string): Promise<void> {
  const before = (await git(root, 'rev-parse', 'HEAD')).trim()
  await git(root, 'merge', '--ff-only', '--quiet', commit).catch((error: Error) => {
    throw pullError(root, error)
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

function pullError(root: string, { message }: Error): CliError {
  const hint = pullHint(message, `git -C ${shellWord(root)}`)
  return internalError('ERR_UPDATE_PULL', `git cannot update ${root}: ${message}`, hint)
}

function pullHint(problem: string, inClone: string): string {
  if (/fast-forward|diverg/i.test(problem)) return `rebase your commits onto the new ones: ${inClone} pull --rebase`
  if (/not point to a branch|no upstream/i.test(problem))
    return `switch to a branch with an upstream: ${inClone} switch main`
  return `try it yourself: ${inClone} pull --ff-only`
}

/** Runs git, which says in English what is wrong. @throws Error with its words */
async function git(root: string, ...words: string[]): Promise<string> {
  const { env, ...user } = asOwner(root)
  const options = {
    cwd: root,
    ...user,
    env: { ...env, LC_ALL: 'C' },
    encoding: 'utf8' as const,
    maxBuffer: MAX_OUTPUT_BYTES
  }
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
