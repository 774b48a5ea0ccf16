import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { PythonEnvironment } from '../../../lease/environment/python.ts'
import { environmentKey } from '../../../lease/environment/versions.ts'
import { leasePython } from '../../../lease/work/parts/python.ts'
import { installsPythons, Pythons, type PythonsOptions } from './pythons.ts'

const NEVER = new AbortController().signal

/** A provider whose own Python is 3.11, and which has 3.13 too. */
async function open(t: ExecutionContext, options: Partial<PythonsOptions>): Promise<Pythons> {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-pythons-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const make = (pythonMinor: string): PythonEnvironment => {
    const path = join(dir, 'environments', environmentKey(pythonMinor, 'x86_64'))
    const stamp = { path, python: path, pythonMinor } as PythonEnvironment
    mkdirSync(path, { recursive: true })
    writeFileSync(join(path, 'swarm-environment.json'), JSON.stringify(stamp))
    return stamp
  }
  make('3.13')
  const pythons = await Pythons.open({
    own: make('3.11'),
    installs: true,
    condaMirror: 'none',
    onChange: () => {},
    openEnvironments: async () => undefined,
    ...options
  })
  t.teardown(async () => await pythons.close())
  return pythons
}

test('a provider that installs none offers only the Pythons that it has', async (t) => {
  const pythons = await open(t, { installs: false })
  t.deepEqual(await pythons.settings(), { pythons: ['3.13'], installedPythons: { '3.13': [] } })
  await t.throwsAsync(pythons.install('3.12', NEVER), { message: 'this provider does not install Python 3.12' })
})

test('leases share one installation and report it, and it goes on when one of them ends', async (t) => {
  const begun = Promise.withResolvers<void>()
  const done = Promise.withResolvers<PythonEnvironment>()
  let runs = 0
  const pythons = await open(t, {
    async ensure({ onProgress } = {}) {
      runs++
      onProgress?.('downloading')
      begun.resolve()
      return await done.promise
    }
  })
  const lines: string[] = []
  const lease = (python: string, signal: AbortSignal) =>
    leasePython({
      effect: { python },
      pythons,
      signal,
      timeStep: async (_, work) => await work(),
      onPreparing: (line) => void lines.push(line)
    })
  t.is(await lease('3.11', NEVER), undefined)
  const stop = new AbortController()
  const first = lease('3.12', stop.signal)
  await begun.promise
  const second = lease('3.12', NEVER)
  stop.abort(new Error('stopped'))
  await t.throwsAsync(first, { message: 'stopped' })
  done.resolve({ pythonMinor: '3.12' } as PythonEnvironment)
  t.is((await second)?.environment.pythonMinor, '3.12')
  t.is(runs, 1)
  t.deepEqual(lines, ['installing Python 3.12', 'installing Python 3.12: downloading'])
  t.deepEqual((await pythons.settings()).installedPythons, { '3.12': [], '3.13': [] })
})

test('a version that could not be installed is no longer offered, and job and owner learn why', async (t) => {
  let changes = 0
  const pythons = await open(t, {
    ensure: async () => await Promise.reject(new Error('pip exited with 1:\nno route to host')),
    onChange: () => void changes++
  })
  t.deepEqual((await pythons.settings()).pythons, ['3.12', '3.13', '3.14'])
  const message = 'Python 3.12 with Ray could not be installed: no route to host'
  await t.throwsAsync(pythons.install('3.12', NEVER), { message })
  t.deepEqual((await pythons.settings()).pythons, ['3.13', '3.14'])
  t.true(pythons.warnings[0]?.includes(message))
  t.is(changes, 1)
})

test('the node of a test installs Pythons only from a mirror that it names, and an owner can forbid it', (t) => {
  const mirrored = { installPythons: true, build: true, condaMirror: 'http://127.0.0.1:1' }
  t.true(installsPythons(mirrored))
  for (const change of [
    { condaMirror: undefined },
    { condaMirror: 'none' },
    { installPythons: false },
    { build: false }
  ])
    t.false(installsPythons({ ...mirrored, ...change }), JSON.stringify(change))
})
