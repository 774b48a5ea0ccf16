import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

export function runGit(cwd: string, ...args: string[]): string {
  const env = { PATH: process.env['PATH'], GIT_CONFIG_NOSYSTEM: '1' }
  const user = ['-c', 'user.name=A', '-c', 'user.email=a@example.invalid']
  return execFileSync('git', [...user, ...args], { cwd, env, encoding: 'utf8', stdio: 'pipe' }).trim()
}

/** Commits files to the branch `topic/one` of a repository, which it creates if needed. Returns the commit. */
export function commitFiles(root: string, files: Record<string, string>): string {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text)
  }
  runGit(root, 'init', '--initial-branch=topic/one')
  runGit(root, 'add', '--all')
  runGit(root, 'commit', '--message=files')
  return runGit(root, 'rev-parse', 'HEAD')
}
