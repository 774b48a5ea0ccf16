/** Checks out a package with the requester's own git, so that her keys, helpers and URL rules apply. */
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { execa } from 'execa'

const TIMEOUT_MS = 15 * 60_000
/** setuptools-scm and hatch-vcs read the version from this file where `.git` is missing. */
const ARCHIVAL = '.git_archival.txt'

/** Returns the files of the checkout. `.git` is not among them, since it holds the URL and the history. */
export async function checkOut(url: string, ref: string, into: string, own: NodeJS.ProcessEnv): Promise<string[]> {
  if (ref.startsWith('-')) throw new Error(`'${ref}' is not a git revision`)
  // In a git hook, these name the user's own repository.
  const env = {
    ...own,
    GIT_DIR: undefined,
    GIT_WORK_TREE: undefined,
    GIT_INDEX_FILE: undefined,
    GIT_TERMINAL_PROMPT: '0'
  }
  const git = async (...words: string[]): Promise<string> => {
    const end = await execa('git', words, {
      cwd: into,
      env,
      extendEnv: false,
      stdin: 'ignore',
      timeout: TIMEOUT_MS,
      reject: false
    })
    if (!end.failed) return end.stdout
    if (end.code === 'ENOENT') throw new Error('git is not installed on this machine')
    throw new Error(
      `git ${words[0]}: ${end.timedOut ? 'timed out' : (/^fatal: (.*)/m.exec(end.stderr)?.[1] ?? 'failed')}`
    )
  }
  const find = async (name: string): Promise<string> => await git('rev-parse', '--verify', `${name}^{commit}`)
  await git('clone', '--quiet', '--no-checkout', '--filter=tree:0', '--', url, '.')
  const commit = await find(ref).catch(async () => {
    await git('fetch', '--quiet', 'origin', ref)
    return await find('FETCH_HEAD')
  })
  await git('-c', 'core.autocrlf=false', 'checkout', '--quiet', '--detach', commit)
  await git('submodule', 'update', '--quiet', '--init', '--recursive')
  const tag = await git('describe', '--tags', '--match', '*[0-9]*').catch(() => '')
  const date = await git('log', '-1', '--format=%cI')
  // The repository can have a link of this name.
  await rm(join(into, ARCHIVAL), { force: true })
  await writeFile(join(into, ARCHIVAL), `node: ${commit}\nnode-date: ${date}\n${tag && `describe-name: ${tag}\n`}`)
  const files = (await git('ls-files', '-z', '--recurse-submodules')).split('\0').filter(Boolean)
  return [...new Set([...files, ARCHIVAL])]
}
