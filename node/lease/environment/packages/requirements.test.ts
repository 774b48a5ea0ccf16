import test from 'ava'
import { growsQuadratically } from '../../../core/_growth.ts'
import { checkRay, constraintsOf, isInBase } from './base.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { lockedPackage } from './locked.ts'
import {
  formatLock,
  type LockEntry,
  normalName,
  parseLock,
  parseRequirements,
  pinnedLock,
  pinnedRay
} from './requirements.ts'

const A = 'a'.repeat(64)
const B = 'b'.repeat(64)

test('comments, blank lines and joined lines of a requirements file mean the same as for pip', (t) => {
  const text = `\uFEFF# what it needs
torch[opt, extra] >=2.1,<3 ; python_version > "3.10"   # a comment

Zope.Interface==5.*\r
ray_train==2.60.0 \\
    --hash=sha256:${A} \\
    --hash=sha256:${B}
numpy`
  t.deepEqual(parseRequirements(text), [
    { line: 2, text: 'torch[opt, extra] >=2.1,<3 ; python_version > "3.10"', name: 'torch', version: '', hashes: [] },
    { line: 4, text: 'Zope.Interface==5.*', name: 'zope-interface', version: '', hashes: [] },
    { line: 5, text: 'ray_train==2.60.0', name: 'ray-train', version: '2.60.0', hashes: [A, B] },
    { line: 8, text: 'numpy', name: 'numpy', version: '', hashes: [] }
  ])
  t.deepEqual(parseRequirements('\n# nothing\n'), [])
})

test('options, addresses and invalid requirements are refused with their line', (t) => {
  const wrong: Array<[string, RegExp]> = [
    ['--index-url http://192.168.1.1/', /line 2: '--index-url http:\/\/192\.168\.1\.1\/': it names a package index/],
    ['--extra-index-url=https://download.pytorch.org/whl/cu126', /it names a package index, .* delete the line/],
    ['-ihttp://x/', /it names a package index/],
    ['-f ./wheels', /it names a package location/],
    ['-e .', /it installs a local directory: delete the line/],
    ['--editable=git+https://github.com/a/b', /it installs a local directory/],
    ['--prefer-binary', /prefer wheels/],
    ['--pre', /pin the version you want/],
    ['--use-feature=x', /pip options are not accepted/],
    [
      'numpy @ file:///croot/numpy_1/work/dist/numpy-1.26.4-cp312-cp312-linux_x86_64.whl',
      /a local path on the machine/
    ],
    ['-c x[y]==1', /a constraint cannot have extras/],
    ['evil @ https://example.org/evil-1.whl', /a URL or path/],
    ['git+https://example.org/x.git', /a URL or path/],
    ['./wheels/x.whl', /a URL or path/],
    ['.[dev]', /a URL or path/],
    ['-r', /it names no file/],
    ['torch[x', /not a requirement/],
    ['torch >= ', /not a requirement/],
    ['two words', /not a requirement/],
    [`x==1 --hash=md5:${A}`, /only --hash=sha256/],
    [`x==1 --hash=sha256:${A} --global-option=y`, /only --hash=sha256/],
    [`${'a'.repeat(600)}==1`, /not a requirement/]
  ]
  for (const [line, message] of wrong) {
    const error = t.throws(() => parseRequirements(`numpy\n${line}\n`), { instanceOf: LayerError, message }, line)
    t.is(error?.code, LayerErrorCode.requirements)
    t.true(error?.isFinal)
  }
})

test.serial('hostile files do not take quadratic time to read', async (t) => {
  const files: Array<(length: number) => string> = [
    (length) => 'a'.repeat(length),
    (length) => `x ${' '.repeat(length)}`,
    (length) => `x==1${' '.repeat(length)}--hash=sha256:${A}`,
    // Short enough to pass the limit for a line.
    (length) => `a[${'a,'.repeat(length / 2400)}`,
    (length) => 'x \\\n'.repeat(length / 4)
  ]
  for (const file of files) {
    const read = (length: number): void => {
      try {
        parseRequirements(file(length))
      } catch {}
    }
    t.false(await growsQuadratically(read, 240_000), file(8))
  }
})

test('a file is its own lock only if every line is pinned and has a hash', (t) => {
  const own = pinnedLock(
    parseRequirements(`b==2 --hash=sha256:${B} --hash=sha256:${A}\nA_x==1.0 ; python_version<"4" --hash=sha256:${A}\n`)
  )
  t.is(
    formatLock(own ?? []),
    `a-x==1.0 ; python_version<"4" --hash=sha256:${A}\nb==2 --hash=sha256:${A} --hash=sha256:${B}\n`,
    'the order in the file does not matter'
  )
  for (const text of [
    '',
    'b==2',
    `b>=2 --hash=sha256:${A}`,
    `b==2.* --hash=sha256:${A}`,
    `b==2 --hash=sha256:${A}\nc==1`
  ])
    t.is(pinnedLock(parseRequirements(text)), undefined, text)
})

test('a lock from another member is refused unless it has exactly the expected format', (t) => {
  const lock = `a==1+cpu --hash=sha256:${A}\nb==2 --hash=sha256:${B}\n`
  t.is(formatLock(parseLock(lock)), lock)
  t.deepEqual(parseLock(''), [])
  for (const text of [
    'a==1\n',
    `--index-url http://x\n${lock}`,
    `b==2 --hash=sha256:${B}\na==1 --hash=sha256:${A}\n`,
    `${lock}\n`,
    `# x\n${lock}`,
    'a @ http://x\n'
  ])
    t.throws(() => parseLock(text), { instanceOf: LayerError }, text)
})

test('a file says which version of Ray its programs need, if it has a single one', (t) => {
  const pinned = (text: string) => pinnedRay(parseRequirements(text))
  t.is(pinned('ray[tune]==2.60.0\nray[data]==2.60.0\nray\ntorch'), '2.60.0')
  t.is(pinned('-c ray==2.60.0\nray[data]'), '2.60.0')
  for (const open of [
    'ray[data]>=2.60',
    'ray==2.60.*',
    '-c ray==2.60.0\ntorch',
    'ray==2.60.0\nray==2.61.0',
    'ray==2.60.0 ; python_version < "3.12"',
    'ray_train==2.60.0'
  ])
    t.is(pinned(open), '', open)
})

test('package names are normalised as in PEP 503', (t) => {
  t.is(normalName('Zope._-Interface'), 'zope-interface')
})

test('a lock must not have another version of Ray, and what the base has already is not installed again', async (t) => {
  const base = new Map([
    ['numpy', '2.4.6'],
    ['ray', '2.60.0']
  ])
  const entry = (name: string, version: string) => ({ name, version, marker: '', hashes: [A] })
  const check = async (lock: LockEntry[]) => await checkRay(lock, base, { python: '/nowhere' })
  t.is(constraintsOf(base), 'numpy==2.4.6\nray==2.60.0\n')
  const numpy = { ...entry('numpy', '2.4.6'), hashes: lockedPackage('numpy')?.hashes.slice(0, 1) ?? [] }
  t.true(isInBase(numpy, base))
  t.false(isInBase(entry('numpy', '2.4.6'), base), 'a rebuild')
  await check([numpy, entry('torch', '2')])
  await t.throwsAsync(check([entry('ray', '2.60.0')]), { message: /ray==2\.60\.0 is a different build/ })
  const clash = await t.throwsAsync(check([entry('ray', '2.50.0')]), { instanceOf: LayerError })
  t.is(clash?.code, LayerErrorCode.clash)
  t.true(clash?.isFinal)
  t.regex(clash?.message ?? '', /ray==2\.50\.0 conflicts with ray==2\.60\.0/)
})
