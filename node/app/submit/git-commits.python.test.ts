/** What a job writes in the `.git` that it gets with `--repository`. */
import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { commitFiles, runGit } from '../../files/archive/git/_repository.ts'
import { packDirectory } from '../../files/archive/pack.ts'
import { unpackArchive } from '../../files/archive/unpack.ts'
import { SWARM_PACKAGE } from '../../lease/sandbox/spec.ts'
import { withGitState } from './git-state.ts'
import { readRepository } from './repository.ts'

const LIST_RESULTS = `
from _swarm_files.changes import changed
for path, _ in changed("work", "sent", "no layer"): print(path)`
/** As in the manual. */
const TAKE_COMMIT = `
result=../result/.git
cp -Rn "$result"/objects/?? .git/objects/
git branch from-job "$(cat "$result/refs/heads/topic/one")"`

test('a commit of a job returns and can be taken, but a refreshed index does not return', async (t) => {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'swarm-git-commits-')))
  t.teardown(() => rmSync(root, { recursive: true }))
  const project = join(root, 'project')
  const work = join(root, 'work')
  commitFiles(project, { 'train.py': 'old', 'src/model.py': 'model' })
  const job = { repository: readRepository(project, {}, false) }
  const { repository } = await withGitState(job, project, [], { XDG_CACHE_HOME: root })
  const { file } = await packDirectory(project, { into: root, repository })
  await unpackArchive(file, join(root, 'sent'), {})
  execFileSync('cp', ['-a', 'sent', 'work'], { cwd: root })
  const env = { ...process.env, PYTHONPATH: SWARM_PACKAGE }
  const results = (): string[] =>
    execFileSync('python3', ['-SBc', LIST_RESULTS], { cwd: root, env, encoding: 'utf8' }).split('\n').slice(0, -1)

  runGit(work, 'update-index', '--refresh', '--force-write-index')
  t.deepEqual(results(), [])

  const commit = commitFiles(work, { 'train.py': 'new' })
  for (const path of results()) cpSync(join(work, path), join(root, 'result', path))
  execFileSync('sh', ['-c', TAKE_COMMIT], { cwd: project })
  t.is(runGit(project, 'rev-parse', 'from-job'), commit)
  t.is(runGit(project, 'show', 'from-job:train.py'), 'new')
  t.notThrows(() => runGit(project, 'fsck', '--full'))
})
