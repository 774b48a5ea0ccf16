import { execFileSync } from 'node:child_process'
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { changedSince, describeCommit, UNKNOWN_COMMIT } from './git.ts'

test('committed, moved and new files count as changes, and the commit of a changed tree says so', (t) => {
  const root = mkdtempSync(join(tmpdir(), 'swarm-git-'))
  t.teardown(() => rmSync(root, { recursive: true }))
  const git = (...args: string[]) =>
    execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.org', ...args], { cwd: root, stdio: 'pipe' })
  const commit = (name: string): string => {
    writeFileSync(join(root, name), name)
    git('add', '.')
    git('commit', '--no-gpg-sign', '-m', name)
    return git('rev-parse', 'HEAD').toString().slice(0, 9)
  }
  git('init')
  t.is(describeCommit(root), UNKNOWN_COMMIT)
  commit('same')
  const base = commit('old')
  const head = commit('größe 1')
  t.is(describeCommit(root), head)

  renameSync(join(root, 'old'), join(root, 'new'))
  t.is(describeCommit(root), `${head} with uncommitted changes`)
  t.deepEqual(changedSince(root, base), ['größe 1', 'old', 'new'])
  t.is(changedSince(root, 'typo'), undefined)
})
