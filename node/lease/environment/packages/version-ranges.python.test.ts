import { execFileSync } from 'node:child_process'
import test from 'ava'
import { downloadPackages } from '../_downloads.ts'
import { satisfies } from './version-ranges.ts'

const BOUNDS = [
  '1.9',
  '2.0.dev1',
  '2.0a1',
  '2.0rc1',
  '2.0rc2',
  '2.0',
  '2.0.0',
  '2.0.post1',
  '2.0.post2',
  '2.1',
  '1!1.0'
]
const VERSIONS = [
  ...BOUNDS,
  '2.0+cpu',
  '2.0+cu126',
  '2.0rc1+cpu',
  '2.0.post1+cpu',
  '2.0.1.dev20260101+cu126',
  '2.10.0',
  '3'
]
const SPECIFIERS = [
  ...['==', '!=', '<', '<=', '>', '>=', '~='].flatMap((operator) => BOUNDS.map((bound) => operator + bound)),
  ...['==2.0+cpu', '!=2.0+cpu', '==2.*', '!=2.0.*', '>=1.9, <2.1', ''],
  ...['==2.0RC1', '==2.0-rc.1', '>=2.0-alpha.1', '==v2.0', '==2.0-1', '== 2.0', '===2.0', '===2.0+cpu']
]

const PACKAGING = `import json, sys
from packaging.specifiers import SpecifierSet
print(json.dumps([SpecifierSet(specifier).contains(version, True) for version, specifier in json.load(sys.stdin)]))`

test('a version is in a range if it is for the packaging library', async (t) => {
  const env = { ...process.env, PYTHONPATH: await downloadPackages(['packaging==26.4']) }
  const pairs = VERSIONS.flatMap((version) => SPECIFIERS.map((specifier) => [version, specifier] as const))
  const output = execFileSync('python3', ['-c', PACKAGING], { input: JSON.stringify(pairs), encoding: 'utf8', env })
  const expected = JSON.parse(output) as boolean[]
  const wrong = pairs.filter(([version, specifier], at) => satisfies(version, specifier) !== expected[at])
  t.deepEqual(wrong.map(String), [])
})

test('ranges that only older releases of pip accept keep their meaning', (t) => {
  t.true(satisfies('3.11.2', '>=3.6.*'))
  t.false(satisfies('3.11.2', '>=3.12.*'))
  t.true(satisfies('3.11.2', 'any'))
})

test('a range that Poetry derives from a local version accepts that version', (t) => {
  t.true(satisfies('2.1.0+cpu', '>=2.1.0+cpu,<3'))
})

test('a version that is not valid is only in an empty range', (t) => {
  for (const range of ['>=0.1', '==2004', '<3000', '!=1', '~=2004.0', '==2004.*']) t.false(satisfies('2004d', range))
  t.true(satisfies('2004d', ''))
})
