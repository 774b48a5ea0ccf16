import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { stringify } from 'smol-toml'
import { readRequirementsFile } from '../packages/requirements-file.ts'
import { PUBLIC_INDEX } from '../packages/uv.ts'
import { optionalRequirementsIn, withOptionalRequirements } from '../packages/optional-requirements.ts'
import { linesIn, projectFolder } from './_project.ts'
import { readNamedFiles } from './named-file.ts'
import { findProject, type ProjectOptions } from './packages.ts'

const sha256 = 'a'.repeat(64)
const row = (name: string, more: object = {}, tag = 'py3-none-any') => ({
  name,
  version: '1',
  index: PUBLIC_INDEX,
  wheels: [{ name: `${name}-1-${tag}.whl`, hashes: { sha256 } }],
  ...more
})

async function find(t: ExecutionContext, lock: object, options?: ProjectOptions, command = 'make') {
  const dir = projectFolder(t, { 'pylock.toml': stringify({ 'lock-version': '1.0', ...lock }) })
  return await findProject(dir, [command], options)
}

test('markers select the packages of Linux, of the default groups, and of the extras that are asked for', async (t) => {
  const lock = {
    extras: ['plots'],
    'dependency-groups': ['default', 'test'],
    'default-groups': ['default'],
    packages: [
      row('ant', { marker: '"default" in dependency_groups' }),
      row('bee', { marker: '"test" in dependency_groups or "plots" in extras' }),
      row('cat', { marker: 'sys_platform == "win32"' })
    ]
  }
  const [ant, bee] = ['ant', 'bee'].map((name) => `${name}==1 --hash=sha256:${sha256}`)
  t.deepEqual(linesIn(await find(t, lock)), [ant])
  t.deepEqual(linesIn(await find(t, lock, { extras: ['plots'] })), [ant, bee])
  t.deepEqual(linesIn(await find(t, lock, {}, 'bee')), [ant, bee])
  await t.throwsAsync(find(t, lock, { extras: ['plot'] }), { message: /no extra 'plot'/ })
})

test('a lock with the wheels of one Python asks for it, and one for another system is reported', async (t) => {
  const linux = await find(t, { packages: [row('ant', {}, 'cp313-cp313-manylinux_2_28_x86_64')] })
  t.like(linux, { packages: { python: '3.13' }, changes: undefined })
  const mac = await find(t, { packages: [row('ant', {}, 'cp313-cp313-macosx_14_0_arm64')] })
  t.deepEqual(linesIn(mac), ['ant==1'])
  t.regex(String(mac.changes), /another system/)
})

test('providers add no dependencies to a lock, unless the job has further requirements', async (t) => {
  const text = (await find(t, { packages: [row('ant')] })).packages?.text ?? ''
  t.true(optionalRequirementsIn(withOptionalRequirements('', text))?.isExact)
  t.false(optionalRequirementsIn(withOptionalRequirements('jupyterlab', text))?.isExact)
})

test('a named lock is needed as a whole, stands alone, and is refused by name if it is none', async (t) => {
  const dir = projectFolder(t, {
    'pylock.gpu.toml': stringify({ 'lock-version': '1.0', 'requires-python': '>=3.13', packages: [row('ant')] }),
    'pylock.toml': 'ant==1',
    'more.txt': '-r pylock.gpu.toml'
  })
  const read = async (...names: string[]) =>
    await readNamedFiles(
      names.map((name) => join(dir, name)),
      dir,
      {}
    )
  const named = { from: 'pylock.gpu.toml', file: (await read('pylock.gpu.toml'))! }
  const { packages } = await findProject(dir, ['make'], { named, wantsPackages: false })
  t.is(packages?.python, '3.13')
  t.like(optionalRequirementsIn(withOptionalRequirements('', packages?.text ?? '')), {
    needed: ['ant'],
    isLocked: true,
    isExact: true
  })
  await t.throwsAsync(read('pylock.gpu.toml', 'more.txt'), { message: /cannot be combined .*--with/ })
  await t.throwsAsync(read('pylock.toml'), { message: /^pylock\.toml cannot be used: / })
  await t.throwsAsync(readRequirementsFile(join(dir, 'more.txt')), { message: /is a lock, not a requirements file/ })
})
