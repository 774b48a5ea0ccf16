/**
 * Checks out a package with the requester's own git, so that the user's keys, credential helpers and URL rewrites
 * apply.
 */
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { execa } from 'execa'

const TIMEOUT_MS = 15 * 60_000
/** setuptools-scm and hatch-vcs read the version from this file where `.git` is missing. */
const ARCHIVAL_FILE = '.git_archival.txt'

/** Returns the files of the checkout. Excludes `.git`, which contains the URL and the history. */
export async function checkOut(
  url: string,
  ref: string,
  targetDir: string,
  userEnv: NodeJS.ProcessEnv
): Promise<string[]> {
  if (ref.startsWith('-')) throw new Error(`'${ref}' is not a git revision`)
  // Inside a git hook, these variables point to the user's own repository.
  const env = {
    ...userEnv,
    GIT_DIR: undefined,
    GIT_WORK_TREE: undefined,
    GIT_INDEX_FILE: undefined,
    GIT_TERMINAL_PROMPT: '0'
  }
  const git = async (...args: string[]): Promise<string> => {
    const result = await execa('git', args, {
      cwd: targetDir,
      env,
      extendEnv: false,
      stdin: 'ignore',
      timeout: TIMEOUT_MS,
      reject: false
    })
    if (!result.failed) return result.stdout
    if (result.code === 'ENOENT') throw new Error('git is not installed on this machine')
    throw new Error(
      `git ${args[0]}: ${result.timedOut ? 'timed out' : (/^fatal: (.*)/m.exec(result.stderr)?.[1] ?? 'failed')}`
    )
  }
  const resolveCommit = async (name: string): Promise<string> => await git('rev-parse', '--verify', `${name}^{commit}`)
  await git('clone', '--quiet', '--no-checkout', '--filter=tree:0', '--', url, '.')
  const commit = await resolveCommit(ref).catch(async () => {
    await git('fetch', '--quiet', 'origin', ref)
    return await resolveCommit('FETCH_HEAD')
  })
  await git('-c', 'core.autocrlf=false', 'checkout', '--quiet', '--detach', commit)
  await git('submodule', 'update', '--quiet', '--init', '--recursive')
  const tag = await git('describe', '--tags', '--match', '*[0-9]*').catch(() => '')
  const date = await git('log', '-1', '--format=%cI')
  // The repository could contain a symlink with this name.
  await rm(join(targetDir, ARCHIVAL_FILE), { force: true })
  await writeFile(
    join(targetDir, ARCHIVAL_FILE),
    `node: ${commit}\nnode-date: ${date}\n${tag && `describe-name: ${tag}\n`}`
  )
  const files = (await git('ls-files', '-z', '--recurse-submodules')).split('\0').filter(Boolean)
  return [...new Set([...files, ARCHIVAL_FILE])]
}
