import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { parseRequirements, pinnedLock } from './requirements.ts'
import { readRequirementsFile } from './requirements-file.ts'

const A = 'a'.repeat(64)

/** Writes files by their names, and returns the path of the first. */
function write(t: ExecutionContext, files: Record<string, string | Buffer>): string {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-requirements-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), content)
  }
  return join(folder, Object.keys(files)[0] ?? '')
}

/** The requirements that providers read, as `FILE:LINE TEXT`. */
async function linesOf(path: string): Promise<string[]> {
  return parseRequirements(await readRequirementsFile(path)).map(
    ({ file = '', line, text, isConstraint, hashes }) =>
      `${file}:${line} ${isConstraint === true ? '-c ' : ''}${text}${hashes.length === 0 ? '' : ` #${hashes.length}`}`
  )
}

test('files that a requirements file names are read relative to it, and keep their lines, hashes and markers', async (t) => {
  const path = write(t, {
    'a.txt': '# mine\n-r more/base.txt  # the others\nnumpy\n--constraint="with blank.txt"\npandas \\',
    'more/base.txt': `torch==2 ; python_version > "3.10" \\\r\n  --hash=sha256:${A}\r\n-rdeep.txt\r\nscipy # x`,
    'more/deep.txt': 'click',
    'with blank.txt': `\n# pinned\n  numpy==2.4.6 \\\n --hash=sha256:${A}\nsix<2\n`
  })
  t.deepEqual(await linesOf(path), [
    ':3 numpy',
    ':5 pandas',
    'more/base.txt:1 torch==2 ; python_version > "3.10" #1',
    'more/base.txt:4 scipy',
    'with blank.txt:3 -c numpy==2.4.6 #1',
    'with blank.txt:5 -c six<2',
    'more/deep.txt:1 click'
  ])
})

test('a file without others is sent as it is, and a file that pins everything stays its own lock', async (t) => {
  const text = `# mine\r\na==1 --hash=sha256:${A}\r\n`
  t.is(await readRequirementsFile(write(t, { 'a.txt': text })), text)
  t.is(await readRequirementsFile(write(t, { 'a.txt': Buffer.from(`\uFEFF${text}`, 'utf16le') })), text)
  const both = write(t, { 'a.txt': '-r b.txt', 'b.txt': text })
  t.is(pinnedLock(parseRequirements(await readRequirementsFile(both)))?.length, 1)
})

test('the folders of this machine are not in the text that providers get', async (t) => {
  const other = write(t, { 'mine.txt': 'pandas' })
  const path = write(t, { 'a.txt': `jupyterlab\n-r ${other}` })
  t.deepEqual(await linesOf(path), [':1 jupyterlab', 'mine.txt:1 pandas'])
  t.false((await readRequirementsFile(path)).includes(dirname(other)))
})

test('files that name each other are read once', async (t) => {
  const path = write(t, { 'a.txt': 'a\n-r b.txt\n-r a.txt', 'b.txt': 'b\n-r loop/a.txt\n-c a.txt' })
  symlinkSync('.', join(dirname(path), 'loop'))
  t.deepEqual(await linesOf(path), [':1 a', 'b.txt:1 b', 'a.txt:1 -c a'])
})

for (const [what, files, message] of [
  [
    'a missing file',
    { 'a.txt': '-r none.txt' },
    /none\.txt, which \S+a\.txt or a file in it names, cannot be read \(ENOENT\)/
  ],
  [
    'an address',
    { 'a.txt': 'a\n-c https://x/c.txt' },
    /requirements, line 2: '-c https:\/\/x\/c\.txt': URLs are not supported; download/
  ],
  [
    'Windows-1252',
    { 'a.txt': '-r b.txt', 'b.txt': Buffer.from('# ü', 'latin1') },
    /b\.txt: line 1 is not UTF-8 text; save/
  ],
  ['a mistake in a file that is named', { 'a.txt': 'a\n-r b.txt', 'b.txt': 'b\n-e .' }, /^b\.txt, line 2: '-e \.': /],
  ['a project file', { 'pyproject.toml': '[project]' }, /is not a requirements file; create one with `uv export/],
  [
    'a project file that is named',
    { 'a.txt': '-r uv.lock', 'uv.lock': '' },
    /uv\.lock is not a requirements file; create one with `uv export/
  ],
  [
    'a file that is too large',
    { 'a.txt': '-r b.txt', 'b.txt': '# x\n'.repeat(70_000) },
    /a\.txt has 28\d+ bytes; at most/
  ]
] as const) {
  test(`${what} is refused as that`, async (t) => {
    const error = await t.throwsAsync(linesOf(write(t, files)), { instanceOf: LayerError, message })
    t.is(error?.code, LayerErrorCode.requirements)
  })
}

test('setup.py is refused with the flag that installs its dependencies', async (t) => {
  await t.throwsAsync(readRequirementsFile('/lab/setup.py'), { message: /not a requirements file.*`--with \.`/ })
})
