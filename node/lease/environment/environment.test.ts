import { mkdir, mkdtemp, readFile, rm, utimes, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { findEnvironment } from './environment.ts'
import { relocate } from './install.ts'
import { buildPhase } from './packages/pip.ts'
import { withFileLock } from '../../core/disk/file-lock.ts'
import { noSuitablePythonError, findPython, isSupportedPython, minorOf } from './python.ts'
import { environmentKey, NUMPY_VERSION, RAY_VERSION } from './versions.ts'

const python = {
  executable: '/usr/bin/python3.11',
  basePrefix: '/usr',
  version: '3.11.2',
  minor: '3.11',
  arch: 'x86_64',
  venv: false
}

test('the name of an environment contains every version that decides whether it can be reused', (t) => {
  t.is(environmentKey('3.11', 'x86_64'), `ray-${RAY_VERSION}-numpy-${NUMPY_VERSION}-py3.11-x86_64`)
})

test('only Python 3.11 and newer versions of Python 3 are accepted', (t) => {
  t.deepEqual(['3.11.0', '3.13.1', '3.10.9', '2.7.18', '4.0.0'].map(isSupportedPython), [
    true,
    true,
    false,
    false,
    false
  ])
})

test('the error for a missing venv module names the Debian package', (t) => {
  const error = noSuitablePythonError([python], ['python3'])
  t.is(error.code, 'ERR_NO_VENV')
  t.regex(error.message, /sudo apt-get install -y python3\.11-venv$/)
})

test('the error for a missing or too old Python says what was found', (t) => {
  t.regex(
    noSuitablePythonError([], ['python3']).message,
    /none found; tried python3.*apt-get install -y python3 python3-venv/
  )
  const old = noSuitablePythonError([{ ...python, version: '3.9.2' }], ['python3'])
  t.is(old.code, 'ERR_NO_PYTHON')
  t.regex(old.message, /found 3\.9\.2 at.*apt-get install -y python3\.11 python3\.11-venv/)
})

test('lines of pip become progress for a person', (t) => {
  t.is(buildPhase('Collecting ray[default]==2.60.0'), 'resolving ray[default]==2.60.0')
  t.is(
    buildPhase('  Downloading ray-2.60.0-cp311-cp311-manylinux2014_x86_64.whl (78.3 MB)'),
    'downloading ray 2.60.0 (78.3 MB)'
  )
  t.is(buildPhase('Installing collected packages: a, b, ray'), 'installing 3 packages')
  t.is(buildPhase('  Using cached click-8.whl'), undefined)
})

test('an environment counts only if it is complete and was not moved', async (t) => {
  const dataDir = await mkdtemp(join(tmpdir(), 'swarm-environment-'))
  t.teardown(() => rm(dataDir, { recursive: true }))
  const key = environmentKey('3.11', 'x86_64')
  const path = join(dataDir, 'environments', key)
  await mkdir(join(path, 'bin'), { recursive: true })
  t.is(await findEnvironment({ dataDir }), undefined, 'an interrupted build has no description')
  const stamp = { key, path, python: join(path, 'bin', 'python') }
  await writeFile(join(path, 'swarm-environment.json'), JSON.stringify(stamp))
  t.is(await findEnvironment({ dataDir }), undefined, 'its Python is gone')
  await writeFile(stamp.python, '')
  t.like(await findEnvironment({ dataDir }), stamp)
  await writeFile(join(path, 'swarm-environment.json'), JSON.stringify({ ...stamp, path: '/elsewhere' }))
  t.is(await findEnvironment({ dataDir }), undefined, 'a copy of an environment from another place')
})

test('relocating an environment replaces its old path in text files only', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'swarm-relocate-'))
  t.teardown(() => rm(folder, { recursive: true }))
  await mkdir(join(folder, 'bin'))
  await writeFile(join(folder, 'bin', 'ray'), '#!/old/place/bin/python\n', { mode: 0o755 })
  await writeFile(join(folder, 'bin', 'binary'), Buffer.from('\0/old/place'))
  await writeFile(join(folder, 'pyvenv.cfg'), 'command = python -m venv /old/place\n')
  await relocate(folder, '/old/place', '/new')
  t.is(await readFile(join(folder, 'bin', 'ray'), 'utf8'), '#!/new/bin/python\n')
  t.is(await readFile(join(folder, 'bin', 'binary'), 'utf8'), '\0/old/place')
  t.is(await readFile(join(folder, 'pyvenv.cfg'), 'utf8'), 'command = python -m venv /new\n')
})

test('the holder of a lock is waited for, unless that process is dead', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'swarm-lock-'))
  t.teardown(() => rm(folder, { recursive: true }))
  const path = join(folder, 'a.lock')
  const order: string[] = []
  const first = Promise.withResolvers<void>()
  const waited = Promise.withResolvers<number>()
  const holding = Promise.withResolvers<void>()
  const one = withFileLock(
    path,
    async () => {
      holding.resolve()
      await first.promise
      order.push('one')
    },
    () => t.fail()
  )
  await holding.promise
  const two = withFileLock(
    path,
    async () => {
      order.push('two')
    },
    (pid) => waited.resolve(pid)
  )
  t.is(await waited.promise, process.pid)
  first.resolve()
  await Promise.all([one, two])
  t.deepEqual(order, ['one', 'two'])
  await writeFile(path, '4194305')
  await withFileLock(
    path,
    async () => {
      order.push('three')
    },
    () => t.fail('a dead holder is not waited for')
  )
  t.is(order.length, 3)
})

test('the lock of an earlier process with the same pid is taken over', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'swarm-lock-'))
  t.teardown(() => rm(folder, { recursive: true }))
  const path = join(folder, 'a.lock')
  const before = new Date(performance.timeOrigin - 1000)
  await writeFile(path, String(process.pid))
  await utimes(path, before, before)
  const ended = new AbortController()
  const onWait = (): void => ended.abort(new Error('it waits for itself'))
  t.is(await withFileLock(path, async () => 'done', onWait, ended.signal), 'done')
})

test('a Python can be chosen by version, name or path, and only its environments are found', async (t) => {
  t.is(await minorOf('3.12'), '3.12')
  t.is(await minorOf('python3.13'), '3.13')
  t.is(await minorOf('/opt/bin/python3.12'), '3.12')
  t.is(await minorOf('/nowhere/python'), undefined)
  await t.throwsAsync(findPython('3.99'), {
    code: 'ERR_NO_PYTHON',
    message: /tried python3\.99, \/usr\/bin\/python3\.99/
  })
  const dataDir = await mkdtemp(join(tmpdir(), 'swarm-environment-'))
  t.teardown(() => rm(dataDir, { recursive: true }))
  for (const [builtAt, minor] of ['3.14', '3.12', '3.11'].entries()) {
    const key = environmentKey(minor, 'x86_64')
    const path = join(dataDir, 'environments', key)
    await mkdir(join(path, 'bin'), { recursive: true })
    const stamp = { key, path, python: join(path, 'bin', 'python'), pythonMinor: minor }
    await writeFile(stamp.python, '')
    await writeFile(join(path, 'swarm-environment.json'), JSON.stringify(stamp))
    await utimes(join(path, 'swarm-environment.json'), builtAt, builtAt)
    if (minor === '3.12') t.like(await findEnvironment({ dataDir }), { pythonMinor: '3.14' }, 'the first one stays')
  }
  t.like(await findEnvironment({ dataDir }), { pythonMinor: '3.11' })
  t.like(await findEnvironment({ dataDir, python: '3.12' }), { pythonMinor: '3.12' })
  t.is(await findEnvironment({ dataDir, python: '3.13' }), undefined)
  t.is(await findEnvironment({ dataDir, python: '/nowhere/python' }), undefined)
})
