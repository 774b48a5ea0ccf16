import { mkdtempSync, readdirSync, realpathSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { CODE_FOLDER } from '../../../core/installation.ts'
import { commitFiles, runGit } from '../../../files/archive/git/_repository.ts'
import { packDirectory } from '../../../files/archive/pack.ts'
import { unpackArchive } from '../../../files/archive/unpack.ts'
import { projectRoot } from '../../../files/archive/upload-root.ts'
import { digestOfCode, readsPieceNumber } from '../../../workloads/base/reruns/code.ts'
import { readRepository } from '../repository.ts'
import { readSubmission } from '../job/submission.ts'
import { findMissing } from './find.ts'
import { missingRepository } from './repository.ts'
import { Upload } from '../../remote/upload.ts'
import { listCode } from '../../../files/project/listing.ts'

function scratch(t: ExecutionContext): string {
  const dir = realpathSync(mkdtempSync(join(tmpdir(), 'swarm-repository-')))
  t.teardown(() => rmSync(dir, { recursive: true }))
  return dir
}

function project(t: ExecutionContext, files: Record<string, string> = {}): string {
  const root = scratch(t)
  commitFiles(root, { 'src/train.py': '', 'tools/x.py': '', ...files })
  return root
}

async function upload(t: ExecutionContext, dir: string) {
  const repository = readRepository(dir, {})
  const packed = await packDirectory(dir, { into: scratch(t), repository })
  const work = join(scratch(t), 'work')
  await unpackArchive(packed.file, work, {})
  return { ...packed, work, repository }
}

async function offered(dir: string, env = {}): Promise<string[]> {
  const missing = await missingRepository({ dir, root: projectRoot(dir, env), fields: {}, command: [], env })
  return missing.map(({ label, fields }) => (fields.gitHistory ? 'history' : label))
}

test('without a state file, git names the commit, has no history or remotes, and refuses to compare', async (t) => {
  const root = project(t)
  const commit = commitFiles(root, { 'more.txt': '' })
  runGit(root, 'remote', 'add', 'origin', 'https://example.invalid/private')
  const worktree = scratch(t)
  runGit(root, 'worktree', 'add', '--detach', worktree)
  for (const dir of [root, worktree]) {
    const { work, sha256 } = await upload(t, join(dir, 'src'))
    const inJob = (line: string): string => runGit(join(work, 'src'), ...line.split(' '))
    for (const line of ['rev-parse HEAD', 'rev-parse --short HEAD', 'rev-parse --abbrev-ref HEAD', 'cat-file -t HEAD'])
      t.is(inJob(line), runGit(dir, ...line.split(' ')))
    t.is(inJob('log --format=%H'), commit)
    t.is(inJob('remote'), '')
    for (const line of ['status --porcelain', 'diff', 'diff HEAD', 'ls-files']) t.throws(() => inJob(line))
    t.is((await upload(t, join(dir, 'src'))).sha256, sha256)
  }
})

test('what must stay here stays out above the working directory too', async (t) => {
  const root = project(t, { '.swarmignore': 'private', 'private/a': '', '.netrc': 'x', 'env/pyvenv.cfg': '' })
  symlinkSync(tmpdir(), join(root, 'link'))
  const { work } = await upload(t, join(root, 'src'))
  t.deepEqual(readdirSync(work).toSorted(), ['.git', '.swarmignore', 'src', 'tools'])
  symlinkSync('../tools', join(root, 'src/tools'))
  t.deepEqual(await listCode(join(root, 'src'), []), ['train.py'])
  t.false(await readsPieceNumber([], [root], []))
  await t.throwsAsync(upload(t, join(root, 'private')), { message: /is ignored in the repository/ })
})

test('a program may lie above the working directory, but the upload never widens to a home', (t) => {
  const root = project(t)
  const read = (script: string, env = {}) =>
    readSubmission({ repository: true, workingDir: join(root, 'src') }, ['python', script], env, false)
  t.like(read('../tools/x.py'), { name: 'x', repository: { subdir: 'src' } })
  t.deepEqual(read(join(root, 'tools/x.py')).command, ['python', './../tools/x.py'])
  t.throws(() => read('../../x.py'), { message: /is outside/ })
  for (const HOME of [root, join(root, 'tools')]) t.throws(() => read('train.py', { HOME }), { message: /a home/ })
})

test('a changed file above repeats a map, and a commit of unused code does not', async (t) => {
  const root = project(t)
  const dir = join(root, 'src')
  const digestAfter = async (files: Record<string, string>): Promise<string> => {
    commitFiles(root, files)
    const { file, repository } = await upload(t, dir)
    return await digestOfCode({ dir, repository, command: ['python', 'train.py'], given: [] }, file, [])
  }
  const first = await digestAfter({ 'data.txt': '1' })
  t.is(await digestAfter({ 'tools/x.py': 'pass' }), first)
  t.not(await digestAfter({ 'data.txt': '2' }), first)
})

test('git is offered in every repository of the user that does not ignore the working directory', async (t) => {
  const root = project(t, { '.gitignore': 'scratch/*\ntmp', 'scratch/a.py': '', 'tmp/a.py': '' })
  t.deepEqual(await offered(join(root, 'src'), { HOME: root }), [])
  t.regex((await offered(join(root, 'src'))).join(), /^the repository \(.*\.\.\/tools\/\),history$/)
  for (const dir of [join(root, 'scratch'), join(root, 'tmp'), join(CODE_FOLDER, 'testnet/examples')])
    t.deepEqual(await offered(dir), [], dir)
  t.deepEqual(await offered(root), ['the git commit', 'history'])
})

test('the snapshot for --on covers the repository', async (t) => {
  const root = project(t, { 'install.sh': '' })
  const source = { dir: join(root, 'src') }
  const repository = readRepository(source.dir, {})
  const remote = new Upload('/host')
  await remote.add({ source, repository, command: [], env: {}, output: join(root, 'out') })
  t.deepEqual(
    [...remote.files],
    ['install.sh', 'src/train.py', 'tools/x.py'].map((path) => join(root, path))
  )
  t.regex(source.dir, /^\/host\/.*\/src$/)
})

for (const [what, files, command, isAsked] of [
  ['a plain script', { 'train.py': '# git clone it first\nprint(1)' }, 'python train.py', false],
  ['a package from git', { 'requirements.txt': 'a @ git+https://example.invalid/a.git' }, 'true', false],
  ['the command', {}, 'git describe', true],
  ['the code', { 'train.py': 'subprocess.run(["git", "rev-parse", "HEAD"])' }, 'python train.py', true],
  ['a declared package', { 'pyproject.toml': 'dependencies = ["mlflow>=2"]' }, 'true', true]
] as const)
  test(`git is ${isAsked ? '' : 'not '}offered for ${what}`, async (t) => {
    const root = project(t, files)
    const job = { fields: { workingDir: root }, command: ['sh', '-c', command] }
    const finding = await findMissing(job, {}, [missingRepository])
    t.deepEqual(
      finding?.missing.map(({ isUnasked }) => !isUnasked),
      [isAsked, isAsked]
    )
  })
