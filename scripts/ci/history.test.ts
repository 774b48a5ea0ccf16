import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { readHistory } from './history.ts'

test('recent changes are those of the hours before the commit, however old it is', (t) => {
  const cwd = mkdtempSync(join(tmpdir(), 'swarm-history-'))
  t.teardown(() => rmSync(cwd, { recursive: true }))
  const git = (args: string[], date = '') =>
    execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.org', ...args], {
      cwd,
      env: { PATH: process.env['PATH'], GIT_COMMITTER_DATE: date }
    })
  const commit = (date: string, ...names: string[]) => {
    for (const name of names) writeFileSync(join(cwd, name), date)
    git(['add', '.'])
    git(['commit', '-qm', date], date)
  }
  git(['init', '-q', '-b', 'main'])
  commit('2020-01-01T10:00:00Z', 'old', 'twice')
  commit('2020-01-02T09:00:00Z', 'größe 1', 'twice')
  commit('2020-01-02T17:00:00Z', 'new', 'twice')
  t.deepEqual(readHistory(cwd), { count: 3, changed: ['new', 'twice', 'größe 1'] })
})
