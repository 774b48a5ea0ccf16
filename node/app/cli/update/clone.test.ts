import { execSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { git } from '../_clone.ts'
import { prepareClone } from './clone.ts'

async function updateClone(root: string): Promise<void> {
  await (await prepareClone(root)).install()
}

/** Makes a repository and a clone of it. The program that installs packages only notes that it was called. */
function makeRepositories(t: ExecutionContext) {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-update-'))
  t.teardown(() => rmSync(folder, { recursive: true, force: true }))
  const upstream = join(folder, 'upstream')
  const clone = join(folder, 'clone')
  mkdirSync(join(upstream, 'scripts'), { recursive: true })
  writeFileSync(join(upstream, 'a.txt'), 'first')
  writeFileSync(
    join(upstream, 'scripts', 'bootstrap.mjs'),
    "import('node:fs').then((fs) => fs.writeFileSync('installed', ''))"
  )
  git(upstream, 'init', '--quiet')
  git(upstream, 'add', '.')
  git(upstream, 'commit', '--quiet', '--message=first')
  git(folder, 'clone', '--quiet', upstream, clone)
  const commit = (where: string, text: string, file = 'a.txt'): void => {
    writeFileSync(join(where, file), text)
    git(where, 'commit', '--quiet', '--all', '--message=next')
  }
  return { folder, upstream, clone, commit }
}

const hintOf = (error: unknown): string => (error as { hint: string }).hint

test('a clone gets the newest commit and its packages', async (t) => {
  const { upstream, clone, commit } = makeRepositories(t)
  commit(upstream, 'second')
  await updateClone(clone)
  t.is(git(clone, 'rev-parse', 'HEAD'), git(upstream, 'rev-parse', 'HEAD'))
  t.true(existsSync(join(clone, 'installed')))
})

test('the new changelog is read while the clone is unchanged, and its commit is the one that is installed', async (t) => {
  const { upstream, clone, commit } = makeRepositories(t)
  const before = git(clone, 'rev-parse', 'HEAD')
  writeFileSync(join(upstream, 'CHANGELOG.md'), '')
  git(upstream, 'add', '.')
  commit(upstream, 'read me first', 'CHANGELOG.md')
  const shown = git(upstream, 'rev-parse', 'HEAD')
  const prepared = await prepareClone(clone)
  t.is(prepared.changelog, 'read me first')
  t.is(git(clone, 'rev-parse', 'HEAD'), before)
  t.false(existsSync(join(clone, 'CHANGELOG.md')) || existsSync(join(clone, 'installed')))
  const printChangelog = (): string => execSync(prepared.changelogCommand, { encoding: 'utf8' })
  t.is(printChangelog(), 'read me first')
  commit(upstream, 'later', 'CHANGELOG.md')
  git(clone, 'fetch', '--quiet')
  await prepared.install()
  t.is(git(clone, 'rev-parse', 'HEAD'), shown)
  t.is(printChangelog(), 'read me first')
})

test('a clone that is ahead of its upstream keeps its commits', async (t) => {
  const { clone, commit } = makeRepositories(t)
  commit(clone, 'mine')
  const before = git(clone, 'rev-parse', 'HEAD')
  await updateClone(clone)
  t.is(git(clone, 'rev-parse', 'HEAD'), before)
})

test('if the packages of a new version cannot be installed, the clone keeps its version, and can be updated later', async (t) => {
  const { upstream, clone, commit } = makeRepositories(t)
  const before = git(clone, 'rev-parse', 'HEAD')
  commit(upstream, "throw new Error('no network')", 'scripts/bootstrap.mjs')
  await t.throwsAsync(updateClone(clone), { code: 'ERR_UPDATE_PACKAGES', message: /rolled back to the old version/ })
  t.is(git(clone, 'rev-parse', 'HEAD'), before)
  commit(upstream, '', 'scripts/bootstrap.mjs')
  await updateClone(clone)
  t.is(git(clone, 'rev-parse', 'HEAD'), git(upstream, 'rev-parse', 'HEAD'))
})

test('a clone with changes, with commits of its own or without a branch is left as it is, and the error has the command', async (t) => {
  const { folder, upstream, clone, commit } = makeRepositories(t)
  commit(upstream, 'second')
  const before = git(clone, 'rev-parse', 'HEAD')
  writeFileSync(join(clone, 'a.txt'), 'mine')
  const changed = await t.throwsAsync(updateClone(clone), { code: 'ERR_UPDATE_CHANGED', message: /a\.txt/ })
  t.regex(hintOf(changed), /git -C .*clone stash /)
  t.is(git(clone, 'rev-parse', 'HEAD'), before)
  commit(clone, 'mine')
  t.regex(hintOf(await t.throwsAsync(updateClone(clone), { code: 'ERR_UPDATE_PULL' })), /pull --rebase/)
  git(clone, 'branch', '--unset-upstream')
  t.regex(hintOf(await t.throwsAsync(updateClone(clone), { code: 'ERR_UPDATE_PULL' })), /switch main/)
  git(clone, 'checkout', '--quiet', '--detach')
  t.regex(hintOf(await t.throwsAsync(updateClone(clone), { code: 'ERR_UPDATE_PULL' })), /switch main/)
  const archive = join(folder, 'archive')
  cpSync(join(upstream, 'a.txt'), join(archive, 'a.txt'))
  await t.throwsAsync(updateClone(archive), { code: 'ERR_UPDATE_SOURCE' })
})
