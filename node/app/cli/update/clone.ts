/** Updates a git clone to the newest commit of its branch, and installs the matching npm packages. */
import { execFile, execFileSync } from 'node:child_process'
import { existsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { quietly, step } from '../../setup/progress.mjs'
import { SUGGESTED_COMMANDS } from '../../../core/installation.ts'
import { isWritable } from '../../../machine/privileged/host/read.ts'
import { type CliError, internalError } from '../../command/errors.ts'
import { shellWord } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import type { PreparedUpdate } from './prepared.ts'

const MAX_SHOWN_FILES = 5
const SHORT_COMMIT_LENGTH = 12
/** Large, because the whole changelog is read from git's stdout. */
const MAX_OUTPUT_BYTES = 64 * 2 ** 20

/**
 * Fetches the newest commit without changing the working tree.
 * @throws CliError with a suggested command
 */
export async function prepareClone(root: string): Promise<PreparedUpdate> {
  const gitCommand = `git -C ${shellWord(root)}`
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
      `sudo -u '#${owner.uid}' ${gitCommand} pull --ff-only`
    )
  const changed = (await git(root, 'status', '--porcelain', '--untracked-files=no')).split('\n').filter(Boolean)
  if (changed.length > 0) {
    const names = changed.slice(0, MAX_SHOWN_FILES).map((line) => line.slice(3))
    const ellipsis = changed.length > MAX_SHOWN_FILES ? ', …' : ''
    throw internalError(
      'ERR_UPDATE_CHANGED',
      `${count(changed.length, 'file')} in ${root} ${changed.length === 1 ? 'has' : 'have'} local changes: ${names.join(', ')}${ellipsis}`,
      `stash them: ${gitCommand} stash   (and restore them after the update: ${gitCommand} stash pop)`
    )
  }
  const commit = await step('git fetch', () => fetchCommit(root)).catch((error: Error) => {
    throw pullError(root, error)
  })
  const hasChangelog = commit !== undefined && (await git(root, 'ls-tree', commit, 'CHANGELOG.md')) !== ''
  return {
    changelog: hasChangelog ? await git(root, 'show', `${commit}:CHANGELOG.md`) : '',
    changelogCommand: `${gitCommand} show ${commit?.slice(0, SHORT_COMMIT_LENGTH) ?? 'HEAD'}:CHANGELOG.md`,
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

/** Installs the commit whose changelog was shown, even if the upstream branch has moved since. */
async function installCommit(root: string, commit: string): Promise<void> {
  const previousCommit = (await git(root, 'rev-parse', 'HEAD')).trim()
  await git(root, 'merge', '--ff-only', '--quiet', commit).catch((error: Error) => {
    throw pullError(root, error)
  })
  const installArgs = [join(root, 'scripts', 'bootstrap.mjs'), 'install']
  // A no-op if the installed packages already match the new version.
  const installation = step('npm packages', () =>
    quietly(process.execPath, installArgs, { cwd: root, ...asOwner(root) })
  )
  await installation.catch(async (error: Error) => {
    // Roll back. Otherwise the next update would see no new commit, and skip the steps after the package installation.
    await git(root, 'reset', '--quiet', '--keep', previousCommit)
    throw internalError(
      'ERR_UPDATE_PACKAGES',
      `the packages of the new version cannot be installed, so ${root} was rolled back to the old version: ${error.message}`,
      `${SUGGESTED_COMMANDS.swarm} update`
    )
  })
}

function pullError(root: string, { message }: Error): CliError {
  const hint = pullHint(message, `git -C ${shellWord(root)}`)
  return internalError('ERR_UPDATE_PULL', `git cannot update ${root}: ${message}`, hint)
}

function pullHint(problem: string, gitCommand: string): string {
  if (/fast-forward|diverg/i.test(problem)) return `rebase your commits onto the new ones: ${gitCommand} pull --rebase`
  if (/not point to a branch|no upstream/i.test(problem))
    return `switch to a branch with an upstream: ${gitCommand} switch main`
  return `try it yourself: ${gitCommand} pull --ff-only`
}

/**
 * Runs git with English error messages.
 * @throws Error with the first line of its stderr
 */
async function git(root: string, ...args: string[]): Promise<string> {
  const { env, ...user } = asOwner(root)
  const options = {
    cwd: root,
    ...user,
    env: { ...env, LC_ALL: 'C' },
    encoding: 'utf8' as const,
    maxBuffer: MAX_OUTPUT_BYTES
  }
  return await new Promise((resolve, reject) => {
    execFile('git', args, options, (error, stdout, stderr) =>
      error === null ? resolve(stdout) : reject(new Error(stderr.trim().split('\n')[0] || error.message))
    )
  })
}

/**
 * Returns spawn options for the clone's owner. Root updates a user's clone as that user, so that file ownership is
 * preserved and the user's git and npm settings apply. Those may hold the password or proxy needed to fetch.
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
