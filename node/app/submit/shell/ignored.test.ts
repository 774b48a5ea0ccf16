import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { RESULT_MARK } from '../../../files/archive/git-ignored.ts'
import { readRules } from '../../../files/archive/ignore-files.ts'
import { selectEntries } from '../../../files/archive/select.ts'
import { excludeFromUploads } from '../../../files/ignored-results.ts'
import { scan } from '../../../files/data/scan.ts'
import { includedOf } from '../../../files/archive/include/included.ts'
import { placeFiles } from '../../../files/data/place.ts'
import { survey } from '../../../files/archive/include/survey.ts'
import type { FieldFlags } from '../../../jobs/fields/parts.ts'
import { describeWorkload } from '../describe.ts'
import { describeMap } from '../map.ts'
import { findMissing } from './find.ts'
import { missingPaths } from './ignored.ts'
import { type IncludeFields, withIncluded } from './include.ts'
import { sensitiveKindOf } from './variable-rules.ts'

type Files = Record<string, string>

const UNWANTED: Files = {
  '.env': 'A=1',
  '.aws/config': 'x',
  'scratch.txt': `hf_${'a'.repeat(30)}`,
  'secrets.yaml': 'x',
  'hf_token.txt': 'x',
  'local.yaml': 'api_key: abcdef123456\n',
  'env/pyvenv.cfg': '',
  'conda/conda-meta/history': '',
  '__pycache__/a.pyc': '',
  '.ruff_cache/CACHEDIR.TAG': '',
  'earlier/.gitignore': RESULT_MARK,
  'earlier/model.pt': 'x',
  'a.private': 'x'
}

function project(t: ExecutionContext, files: Files): string {
  const root = join(realpathSync(mkdtempSync(join(tmpdir(), 'swarm-include-'))), 'project')
  t.teardown(() => rmSync(dirname(root), { recursive: true }))
  for (const [path, text] of Object.entries({ '.swarmignore': '*.private\n', ...files })) {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text)
  }
  execFileSync('git', ['init', '-q', root])
  return root
}

function numbered(count: number, pathOf: (at: number) => string): Files {
  return Object.fromEntries(Array.from({ length: count }, (_, at) => [pathOf(at), 'x']))
}

async function offered(root: string, fields: FieldFlags = {}, dir = root): Promise<FieldFlags[]> {
  return (await missingPaths({ dir, root, fields, command: [], env: {} })).map((item) => item.fields)
}

/** The files of the archive and of the datasets, without the ignore files. */
async function sent(dir: string, ...include: string[]): Promise<{ job: IncludeFields; files: string[] }> {
  const job = await withIncluded<IncludeFields>({ include }, dir, [], { HOME: join(dir, '../home') })
  const included = includedOf(dir, job)
  const { entries } = await selectEntries(dir, { maxEntries: 1000, included, without: included.large })
  const files = entries.flatMap(({ type, path }) => (type === 'folder' || path.startsWith('.') ? [] : path))
  for (const { path = '', placeIn = '', except } of job.data ?? [])
    files.push(...(await scan(path, false, false, except)).map((file) => join(placeIn, file.path)))
  return { job, files: files.sort() }
}

for (const kind of ['small', 'large', 'linked'])
  test(`secrets, environments, caches and results stay out of a ${kind} directory`, async (t) => {
    const folder = kind === 'linked' ? '../disk' : 'data'
    const wanted = {
      '.cache/seen.db': '',
      'a.bin': 'x',
      'sub/.zarray': '',
      'tokens.txt': 'https://anna:hunter22@example.com/'
    }
    const files = Object.entries({ ...UNWANTED, ...wanted }).map(([path, text]) => [join(folder, path), text] as const)
    const dir = project(t, { '.gitignore': 'data\n*.bin\n', 'b.bin': '', ...Object.fromEntries(files) })
    if (kind === 'linked') symlinkSync(folder, join(dir, 'data'))
    if (kind === 'large') truncateSync(join(dir, 'data/a.bin'), 600 << 20)
    const { job, files: got } = await sent(dir, 'data')
    t.deepEqual(got, ['data/.cache/seen.db', 'data/a.bin', 'data/sub/.zarray', 'data/tokens.txt'])
    t.is(job.data?.length, kind === 'small' ? 0 : 1)
  })

test('a path in an ignored directory is sent alone, and a guessed secret only by its name', async (t) => {
  const dir = project(t, { '.gitignore': 'd\n', 'd/a/x': '', 'd/b.txt': '', 'd/token.txt': '' })
  t.deepEqual((await sent(dir, 'd/a/')).files, ['d/a/x'])
  t.deepEqual((await sent(dir, 'd/*.txt')).files, ['d/b.txt'])
  t.deepEqual((await sent(dir, 'd/token.txt')).files, ['d/token.txt'])
})

const TOKENS = {
  aws: `AKIA${'Q7'.repeat(8)}`,
  google: `AIza${'q'.repeat(35)}`,
  gitLab: `glpat-${'q'.repeat(20)}`,
  gitHubFineGrained: `github_pat_${'q'.repeat(22)}_${'y'.repeat(59)}`,
  gitHubApp: `gho_${'q'.repeat(36)}`,
  slack: `xoxb-1234-${'q'.repeat(24)}`
}

test('a token is not offered in a file or a variable, and --include leaves it to the search for secrets', async (t) => {
  for (const [name, token] of Object.entries(TOKENS)) {
    t.is(sensitiveKindOf(token), 'secret', name)
    const dir = project(t, { '.gitignore': '*.txt\n', 'a.txt': `use ${token}\n`, 'd/b.txt': token })
    t.deepEqual(await offered(dir), [], name)
    const { files } = await sent(dir, '*.txt', 'd')
    t.deepEqual(files, ['a.txt', 'd/b.txt'], name)
  }
  const data = project(t, { '.gitignore': '*.txt\n', 'peptides.txt': 'AKIA AKIAGLLVAKIAGLLVAKIAGLLV AIza gho_st' })
  t.deepEqual(await offered(data), [{ include: ['peptides.txt'] }])
})

test('what cannot be included is refused, and no symlink leads to a home directory', async (t) => {
  const dir = project(t, { ...UNWANTED, '.gitignore': '*\n', '../home/diary': '', 'd/x': '' })
  for (const link of ['home', 'd/home']) symlinkSync(join(dir, '../home'), join(dir, link))
  symlinkSync('../a.private', join(dir, 'd/y'))
  const refusals = {
    '.env': /secrets/,
    env: /virtualenv/,
    'a.private': /swarmignore/,
    '.git/config': /never/,
    '../home': /outside/,
    home: /home directory/,
    'home/diary': /behind a symlink/,
    absent: /does not exist/
  }
  for (const [path, message] of Object.entries(refusals)) await t.throwsAsync(sent(dir, path), { message })
  // `d/y` travels as a link, without the content of its target.
  t.deepEqual((await sent(dir, 'd')).files, ['d/x', 'd/y'])
})

test('only data is offered, unless a flag already sends it', async (t) => {
  const litter = { 'build/a': '', 'a.log': '', 'notes.txt': 'password: hunter22\n' }
  const root = project(t, { ...UNWANTED, ...litter, '.gitignore': '*\n!src\n', 'data/a': 'x', 'src/w.pt': 'x' })
  const above = { include: ['../data'], repository: true }
  t.deepEqual(await offered(root, {}, join(root, 'src')), [above, { include: ['w.pt'] }])
  t.deepEqual(await offered(root, { data: [`d=${root}/data`], include: ['src/*.pt'] }), [])
  execFileSync('git', ['add', '-f', 'data', 'src'], { cwd: root })
  t.deepEqual(await offered(root), [])
})

test('scattered files are offered as a pattern or as their directory', async (t) => {
  const files = { ...numbered(9, (at) => `${at}.npy`), ...numbered(20, (at) => `runs/${at}/a.npy`) }
  const root = project(t, { '.gitignore': '*.npy\n', ...files })
  t.deepEqual(await offered(root), [{ include: ['*.npy'] }, { include: ['runs'] }])
  t.deepEqual((await sent(root, '*.npy', 'runs')).files, Object.keys(files).sort())
})

test('many large matches of a pattern share one dataset', async (t) => {
  const files = numbered(40, (at) => `d/${at}.npy`)
  const dir = project(t, { '.gitignore': '*.npy\n*.pt\n', 'd/other.pt': '', 'd/a.py': '', ...files })
  for (const path of Object.keys(files)) truncateSync(join(dir, path), 65 << 20)
  const { job, files: got } = await sent(dir, 'd/*.npy')
  t.is(job.data?.length, 1)
  t.deepEqual(got, [...Object.keys(files), 'd/a.py'].sort())
})

test('more large paths than a job may have datasets share those of their parents', async (t) => {
  const files = numbered(40, (at) => `runs/${at}/last/model.pt`)
  const dir = project(t, { '.gitignore': 'runs\n', ...numbered(40, (at) => `runs/${at}/private`), ...files })
  for (const path of Object.keys(files)) truncateSync(join(dir, path), 65 << 20)
  const { job, files: got } = await sent(dir, ...Object.keys(files).map(dirname))
  t.is(job.data?.length, 1)
  t.deepEqual(got, Object.keys(files).sort())
})

test('an offer says where symlinks lead, and has no empty directory', async (t) => {
  const root = project(t, { '.gitignore': 'data\nout\n', '../disk/a': 'x' })
  for (const name of ['data', 'out']) mkdirSync(join(root, name))
  t.deepEqual(await offered(root), [])
  symlinkSync('../../disk', join(root, 'data/link'))
  const missing = await missingPaths({ dir: root, root, fields: {}, command: [], env: {} })
  t.deepEqual(
    missing.map(({ name }) => name),
    [`data -> ${dirname(root)}/disk`]
  )
})

test('an ignored directory is uploaded if it has no files', async (t) => {
  const root = project(t, { '.gitignore': 'data\nout\nprivate\n', '.swarmignore': 'private\n', 'data/a': 'x' })
  for (const name of ['out/deep', 'data/empty', 'private']) mkdirSync(join(root, name), { recursive: true })
  await excludeFromUploads(join(root, 'swarm-results/running'), root, root)
  mkdirSync(join(root, 'swarm-results/running'))
  const { entries } = await selectEntries(root, { maxEntries: 100 })
  t.deepEqual(
    entries.flatMap(({ path, type }) => (type === 'folder' && path !== 'swarm-results' ? path : [])),
    ['out', 'out/deep']
  )
})

test('a survey reads no more entries than its budget', async (t) => {
  const root = project(
    t,
    numbered(200, (at) => `data/${at}`)
  )
  const options = { root, without: new Set<string>(), env: {}, budget: { entries: 50 } }
  t.is((await survey(join(root, 'data'), await readRules(root), options)).files, 50)
})

test('a provider places files only in directories of the upload', async (t) => {
  const root = project(t, { 'set/a': '', 'work/d/b': '' })
  symlinkSync('d', join(root, 'work/link'))
  const { signal } = new AbortController()
  for (const path of ['..', 'd/../..', 'link', 'd/b'])
    await t.throwsAsync(placeFiles(`${root}/set`, `${root}/work`, path, signal), { message: /cannot be placed/ })
})

test('the inputs of a map are not offered, however many, unless its command names one', async (t) => {
  const from = project(t, { '.gitignore': 'in/\n', ...numbered(3100, (at) => `in/${at}.wav`) })
  const names = async (...command: string[]) =>
    (
      await findMissing({ fields: { workingDir: from }, command, map: { inputs: ['in/*'], from } }, {})
    )?.missing.flatMap(({ kind, name }) => (kind === 'path' ? name : []))
  t.deepEqual(await names('cat', '{}'), [])
  t.deepEqual(await names('diff', '{}', 'in/0.wav'), ['in'])
})

test('an included dataset lacks the inputs of a map or a map step', async (t) => {
  const dir = project(t, { '.gitignore': 'in/\n', 'in/a.wav': 'x', 'in/model.bin': '' })
  truncateSync(join(dir, 'in/model.bin'), 65 << 20)
  const map = { inputs: ['in/*.wav'], from: dir }
  const request = { fields: { workingDir: dir, include: ['in'] }, command: ['cat', '{}'], env: {}, directory: dir }
  const { job } = (await describeMap(request, map)).body
  t.like(job.data, [{ except: ['a.wav'] }])
  t.false('only' in job, 'it would replace the audience that the user chooses')
  const step = await describeWorkload({ job: { ...job, data: [] }, dir, env: {}, map }, {})
  t.like(step.body.job.data, [{ except: ['a.wav'] }])
  t.deepEqual((await describeMap(request, { inputs: ['in/*'] })).body.job.data, [])
})

test('the label of a repository names build products last', async (t) => {
  const root = project(t, { 'build/a': '', 'data/a': '', 'src/a': '' })
  const found = await findMissing({ fields: { workingDir: join(root, 'src') }, command: ['true'] }, {})
  t.regex(found?.missing[0]?.label ?? '', /data.*build/)
})

test('only a job in place is offered the earlier runs of tools', async (t) => {
  const dir = project(t, {
    '.gitignore': 'mlruns\nwandb\n',
    'mlruns/0/model': 'x',
    'wandb/run-1/log': 'x',
    '.dvc/.gitignore': '/cache\n/config.local\n',
    '.dvc/cache/files/a': 'x',
    '.dvc/config.local': 'x'
  })
  t.deepEqual(await offered(dir, { inPlace: false }), [])
  const paths = (await offered(dir)).flatMap(({ include }) => include)
  t.deepEqual(paths, ['.dvc/cache', 'mlruns', 'wandb'])
})

test('in place, a link inside an included directory stays a link, also beside one that leaves it', async (t) => {
  const dir = project(t, { '.gitignore': 'wandb\n', 'wandb/run-1/model': 'x', '../logs/core.log': 'x' })
  symlinkSync('run-1', join(dir, 'wandb/latest-run'))
  symlinkSync(join(dir, '../logs/core.log'), join(dir, 'wandb/run-1/core.log'))
  const job = await withIncluded<IncludeFields>({ include: ['wandb'] }, dir, [], {})
  const included = includedOf(dir, job)
  const { entries } = await selectEntries(dir, { maxEntries: 1000, included, without: included.large })
  t.like(
    entries.filter(({ type }) => type === 'link'),
    [{ path: 'wandb/latest-run' }]
  )
  const inDataset = await scan(join(dir, 'wandb'), false, false, job.data?.[0]?.except)
  t.deepEqual(inDataset.map(({ path }) => path).sort(), ['run-1/core.log', 'run-1/model'])
})

test('a large included directory loses none of its tracked files, and withholds only untracked ones', async (t) => {
  const tracked = { 'lib/token.py': 'x', 'lib/node_modules/big.js': 'x'.repeat(2 << 20) }
  const dir = project(t, { '.gitignore': 'lib\n', 'lib/secrets.yaml': 'x', '../outer': 'x', ...tracked })
  symlinkSync(join(dir, '../outer'), join(dir, 'lib/outer'))
  execFileSync('git', ['-C', dir, 'add', '-f', ...Object.keys(tracked)])
  const { job, files } = await sent(dir, 'lib')
  t.deepEqual([...new Set(files)], ['lib/node_modules/big.js', 'lib/outer', 'lib/token.py'])
  t.deepEqual(job.data?.[0]?.except, ['node_modules', 'secrets.yaml'])
})
