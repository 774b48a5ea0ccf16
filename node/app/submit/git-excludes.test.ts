import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import test from 'ava'
import { commitFiles, runGit } from '../../files/archive/git/_repository.ts'
import { packDirectory } from '../../files/archive/pack.ts'
import { unpackArchive } from '../../files/archive/unpack.ts'
import { scratch } from '../../files/data/_sets.ts'
import { withGitState } from './git-state.ts'
import { readRepository } from './repository.ts'

test("an included path that only the clone's own rules hide is hidden in the job too", async (t) => {
  const root = await scratch(t)
  const project = join(root, 'project')
  const work = join(root, 'work')
  commitFiles(project, { 'train.py': '', 'src/model.py': '' })
  const hidden = ['data/rows', 'src/a [1].bin', 'mixed/b.bin']
  for (const path of [...hidden, 'private.bin', 'mixed/new.py', 'new.py']) {
    mkdirSync(dirname(join(project, path)), { recursive: true })
    writeFileSync(join(project, path), '')
  }
  writeFileSync(join(project, '.git/info/exclude'), 'data/\n*.bin\n')
  const job = { repository: readRepository(project, {}, false) }
  const { repository } = await withGitState(job, project, [], { XDG_CACHE_HOME: root })
  const included = { paths: ['data', ...hidden.slice(1), 'new.py'].map((path) => join(project, path)), large: [] }
  const { file } = await packDirectory(project, { into: root, repository, included })
  await unpackArchive(file, work, {})
  for (const path of hidden) t.notThrows(() => readFileSync(join(work, path)), path)
  const status = ['status', '--porcelain', '--untracked-files=all']
  t.is(runGit(work, ...status), runGit(project, ...status))
  t.notRegex(readFileSync(join(work, '.git/info/exclude'), 'utf8'), /private/)
})
