import test from 'ava'
import { satisfies } from '../packages/version-ranges.ts'
import { evaluateMarker, PLATFORMS, markerOf } from './platforms.ts'

const here = { python: '3.11', arch: 'x86_64' }

test('markers are read as pip reads them', (t) => {
  const yes = [
    "sys_platform == 'linux' and platform_machine == 'x86_64'",
    "python_full_version < '3.12' or sys_platform == 'win32'",
    "(python_version >= '3.9' and os_name != 'nt') and platform_python_implementation != 'PyPy'",
    "'linux' in sys_platform",
    "python_version not in '2.7, 3.0'",
    "python_version == '3.11.*'",
    // Which patch the provider has is not known.
    "python_full_version < '3.11.3'",
    'this is none'
  ]
  const no = ["sys_platform == 'darwin'", "python_version >= '3.12'", "extra == 'dev'", "platform_machine == 'arm64'"]
  for (const marker of yes) t.true(evaluateMarker(marker, here), marker)
  for (const marker of no) t.false(evaluateMarker(marker, here), marker)
})

test('versions are compared by their numbers', (t) => {
  for (const [version, specifier] of [
    ['3.11', '>=3.9,<4'],
    ['2.10.0', '>2.9'],
    ['1.4.2', '~=1.4.1'],
    ['1.4', '==1.4.0'],
    ['1.4.9', '==1.4.*'],
    ['2.9.1+cu126', '==2.9.1']
  ] as const)
    t.true(satisfies(version, specifier), `${version} ${specifier}`)
  for (const [version, specifier] of [
    ['1.5', '~=1.4.1'],
    ['2.0', '<2'],
    ['1.4.1', '!=1.4.1']
  ] as const)
    t.false(satisfies(version, specifier), `${version} ${specifier}`)
})

test('a marker for some platforms is true on these alone', (t) => {
  t.is(markerOf(PLATFORMS, PLATFORMS), '')
  const old = PLATFORMS.filter(({ python }) => python === '3.11')
  t.is(markerOf(old, PLATFORMS), 'python_version == "3.11"')
  const some = PLATFORMS.filter(({ python, arch }) => arch === 'x86_64' || python >= '3.13')
  const marker = markerOf(some, PLATFORMS)
  t.deepEqual(
    PLATFORMS.filter((platform) => evaluateMarker(marker, platform)),
    some
  )
})
