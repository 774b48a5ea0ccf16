import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import test from 'ava'
import { commitFiles, runGit } from '../../files/archive/git/_repository.ts'
import { packDirectory } from '../../files/archive/pack.ts'
import { unpackArchive } from '../../files/archive/unpack.ts'
import { scratch } from '../../files/data/_sets.ts'
import { withGitState } from './git-state.ts'
import { readRepository } from './repository.ts'

function touch(dir: string, paths: readonly string[]): void {
  for (const path of paths) {
    mkdirSync(dirname(join(dir, path)), { recursive: true })
    writeFileSync(join(dir, path), '')
  }
}

test("an included path that only the clone's own rules hide is hidden in the job too", async (t) => {
  const root = await scratch(t)
  const project = join(root, 'project')
  const work = join(root, 'work')
  commitFiles(project, { 'train.py': '', 'src/model.py': '' })
  const hidden = ['data/rows', 'src/a [1].bin', 'mixed/b.bin']
  touch(project, [...hidden, 'private.bin', 'mixed/new.py', 'new.py'])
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

for (const [rules, files] of [
  ['*.pt', ['runs/a.pt']],
  ['*.pt', ['runs/1/a.pt', 'runs/2/deep/b.pt']],
  ['*.pt', ['runs/a.pt', 'runs/notes.txt']],
  ['runs/', ['runs/a.pt', 'runs/1/b.pt']],
  ['runs/*\n!runs/m.json', ['runs/a.pt', 'runs/1/b.pt']],
  ['1/', ['runs/1/a.pt']]
] as const)
  test(`with ${JSON.stringify(rules)} and ${files.join(', ')}, git sees a job's new files as at home`, async (t) => {
    const root = await scratch(t)
    const project = join(root, 'project')
    const work = join(root, 'work')
    commitFiles(project, { '.gitignore': `${rules}\n` })
    touch(project, files)
    const job = { repository: readRepository(project, {}, false) }
    const { repository } = await withGitState(job, project, [], { XDG_CACHE_HOME: root })
    const included = { paths: [join(project, 'runs')], large: [] }
    await unpackArchive((await packDirectory(project, { into: root, repository, included })).file, work, {})
    for (const dir of [project, work]) touch(dir, ['runs/m.json', 'runs/1/m.json', 'runs/2/deep/m.json'])
    const status = ['status', '--porcelain', '--untracked-files=all']
    t.is(runGit(work, ...status), runGit(project, ...status))
  })
