import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { LayerError, LayerErrorCode } from '../../environment/errors.ts'
import type { LayerRequest } from '../../environment/layers/layer.ts'
import type { Layers } from '../../environment/layers/layers.ts'
import type { WheelMembers } from '../../environment/layers/wheel-gathering.ts'
import { TransferError, TransferErrorCode } from '../../../files/transfer/errors.ts'
import { preparingCause, LeaseEnvironment, type LeaseEnvironmentOptions } from './environment.ts'

const requirements = { sha256: 'ab'.repeat(32), sizeBytes: 10 }

/** The environment of a lease on doubles that note each call. */
async function testEnvironment(
  t: ExecutionContext,
  overrides: Partial<LeaseEnvironmentOptions> & {
    recent?: string
    built?: string
    pinned?: string
    path?: string
    hasPrivateIndex?: boolean
  } = {}
) {
  const folder = await mkdtemp(join(tmpdir(), 'swarm-lease-environment-'))
  t.teardown(async () => await rm(folder, { recursive: true, force: true }))
  const done: string[] = []
  const stopping = new AbortController()
  const layers = {
    locks: {
      changes: async () => [],
      recent: async () => overrides.recent,
      built: async () => overrides.built,
      pinned: () => overrides.pinned,
      find: async () => (done.push('resolve'), 'resolved')
    },
    use: async ({ lock, isForeign }: { lock: string; isForeign: boolean }) => {
      done.push(`use ${lock}${isForeign ? ' of another' : ''}`)
      return { path: overrides.path ?? '/layers/x', wasBuilt: true, release: async () => void done.push('release') }
    },
    withIndexName: (error: unknown) => error,
    hasPrivateIndex: async () => overrides.hasPrivateIndex,
    compile: async () => void done.push('compile')
  } as unknown as Layers
  const environment = new LeaseEnvironment({
    self: 'me',
    name: '0123456789',
    effect: { lease: 'j-0123456789abcdef/1', job: 'j-0123456789abcdef', attempt: 1, requester: 'asker' },
    folder,
    layers,
    client: {
      fetchBlob: async (_: unknown, holders: string[], file: string) => {
        done.push(`fetch from ${holders.join()}`)
        await writeFile(file, 'x\n')
      },
      fetchLock: async (driver: string) => (done.push(`ask ${driver}`), 'theirs')
    } as unknown as LeaseEnvironmentOptions['client'],
    privileged: { attachVenv: async (_, layer) => void done.push(`attach ${layer?.path ?? 'no layer'} /env`) },
    info: () => ({ requester: 'asker', driver: 'me', requirements }),
    sandbox: async () => {},
    signal: stopping.signal,
    emit: (event) => void done.push(event),
    timeStep: async (_, work) => await work(),
    ...overrides
  })
  return { environment, done, stop: (reason: Error) => stopping.abort(reason) }
}

test('a job without requirements gets a venv without waiting for a build', async (t) => {
  const { environment, done } = await testEnvironment(t, { info: () => ({ requester: 'asker', driver: 'me' }) })
  await environment.ready
  await environment.begin()
  await environment.ready
  t.deepEqual(done, ['attach no layer /env'])
  await environment.release()
})

test('with a private index, a stranger gets no environment, not even a cached one', async (t) => {
  const lease = async (isStranger: boolean, hasPrivateIndex: boolean) => {
    const info = () => ({ requester: 'asker', driver: 'me', requirements, isStranger })
    return await testEnvironment(t, { info, hasPrivateIndex, recent: 'cached' })
  }
  const refused = await lease(true, true)
  await t.throwsAsync(refused.environment.begin(), { message: /package index is private/ })
  t.deepEqual(refused.done, [])
  for (const { environment, done } of [await lease(false, true), await lease(true, false)]) {
    await environment.begin()
    t.true(done.includes('attach /layers/x /env'))
  }
})

test('the attempt is told that an environment is being made, and not if there is none to make', async (t) => {
  const said: string[] = []
  const onPreparing = (line: string): void => void said.push(line)
  const none = await testEnvironment(t, { onPreparing, info: () => ({ requester: 'asker', driver: 'me' }) })
  await none.environment.begin()
  t.deepEqual(said, [])
  const { environment } = await testEnvironment(t, { onPreparing })
  await environment.begin()
  // It is said again every few seconds, also on a busy machine.
  t.deepEqual([...new Set(said)], ['resolving the requirements'])
  await environment.release()
})

test('the lead resolves the file once, has the lock for the others, attaches the environment and releases it', async (t) => {
  const { environment, done } = await testEnvironment(t)
  const lock = environment.lock
  await Promise.all([environment.begin(), environment.begin()])
  t.is(await lock, 'resolved')
  await environment.release()
  t.deepEqual(done, [
    'fetch from asker',
    'resolve',
    'use resolved',
    'attach /layers/x /env',
    'environment:ready',
    'release',
    'compile'
  ])
})

test('the lead does not need the file if it has a recent lock, and other members ask the lead for the lock', async (t) => {
  const recent = await testEnvironment(t, { recent: 'before' })
  await recent.environment.begin()
  t.deepEqual(recent.done.slice(0, 2), ['use before', 'attach /layers/x /env'])
  const info = () => ({ requester: 'asker', driver: 'other', requirements })
  const member = await testEnvironment(t, { info, recent: 'its own recent lock does not count' })
  await member.environment.begin()
  t.deepEqual(member.done.slice(0, 2).sort(), ['ask other', 'fetch from asker'])
  t.is(member.done[2], 'use theirs of another')
  const pinned = await testEnvironment(t, { info, pinned: 'resolved' })
  await pinned.environment.begin()
  t.true(pinned.done.includes('use resolved'), 'a pinned file counts, whatever the lead sends')
})

test('if the environment is here already, a member needs the file only if the lead has another lock', async (t) => {
  const info = () => ({ requester: 'asker', driver: 'other', requirements })
  const ready = await testEnvironment(t, { info, built: 'theirs' })
  await ready.environment.begin()
  t.deepEqual(ready.done, ['ask other', 'use theirs of another', 'attach /layers/x /env', 'environment:ready'])
  const stale = await testEnvironment(t, { info, built: 'before' })
  await stale.environment.begin()
  t.deepEqual(stale.done.slice(0, 3), ['ask other', 'fetch from asker', 'use theirs of another'])
  const pinned = await testEnvironment(t, { info, built: 'resolved', pinned: 'resolved' })
  await pinned.environment.begin()
  t.true(pinned.done.includes('use resolved'), 'a pinned file counts, whatever the lead sends')
})

test('if the lead cannot find the lock, the other members do not fail but wait for the end of the attempt', async (t) => {
  const client = {
    fetchBlob: async (_: unknown, _holders: string[], file: string) => await writeFile(file, 'x\n'),
    fetchLock: async () => {
      throw new TransferError(TransferErrorCode.failed, 'no such package')
    }
  } as unknown as LeaseEnvironmentOptions['client']
  const { environment, stop } = await testEnvironment(t, {
    client,
    info: () => ({ requester: 'asker', driver: 'other', requirements })
  })
  const ready = environment.begin()
  const first = await Promise.race([
    ready.catch(() => 'failed'),
    new Promise((resolve) => setImmediate(resolve, 'waits'))
  ])
  t.is(first, 'waits')
  stop(new Error('the lease is over'))
  await t.throwsAsync(ready)
  await environment.release()
})

test('a failure also rejects the lock, and its cause says whether another provider can do better', async (t) => {
  const layers = {
    locks: {
      changes: async () => [],
      recent: async () => undefined,
      pinned: () => undefined,
      find: async () => {
        throw new LayerError(LayerErrorCode.missing, 'line 2')
      }
    },
    withIndexName: (error: unknown) => error
  } as unknown as Layers
  const { environment } = await testEnvironment(t, { layers })
  const error = await t.throwsAsync(environment.begin(), { message: 'line 2' })
  t.is(preparingCause(error), 'environment-failed')
  await t.throwsAsync(environment.lock, { message: 'line 2' })
  await environment.release()
  const info = () => ({ requester: 'asker', driver: 'me', architectures: ['x64', 'arm64'], requirements })
  const mixed = await testEnvironment(t, { layers, info })
  const ofOne = await t.throwsAsync(mixed.environment.begin(), { message: `line 2 (on ${process.arch})` })
  t.is(preparingCause(ofOne), 'preparing-failed', 'a provider with another architecture may have the package')
  t.is(preparingCause(new LayerError(LayerErrorCode.missing, '')), 'environment-failed')
  t.is(preparingCause(new LayerError(LayerErrorCode.unreachable, '')), 'preparing-failed')
  t.is(preparingCause(new LayerError(LayerErrorCode.missing, '', { isFinal: false })), 'preparing-failed')
  t.is(preparingCause(new Error('odd')), 'preparing-failed')
})

test('other members can have the wheels that the lock names, and this one asks them for theirs', async (t) => {
  const named = 'ab'.repeat(32)
  const other = 'cd'.repeat(32)
  const lock = `x==1 --hash=sha256:${named}\n`
  const found = { sha256: named }
  let members: WheelMembers | undefined
  const layers = {
    locks: { changes: async () => [], recent: async () => lock },
    wheels: { find: async () => found },
    use: async (want: LayerRequest) => {
      members = want.members
      return { path: undefined, wasBuilt: false, release: async () => {} }
    }
  } as unknown as Layers
  const fetched: unknown[] = []
  const client = {
    wheelHolders: async (_: unknown, wheels: string[], peers: string[]) => new Map(wheels.map((each) => [each, peers])),
    fetchBlob: async ({ kind }: { kind: string }, holders: string[]) => void fetched.push([kind, ...holders])
  } as unknown as LeaseEnvironmentOptions['client']
  const info = () => ({ requester: 'asker', driver: 'me', members: ['me', 'you'], requirements })
  const { environment } = await testEnvironment(t, { layers, client, info })
  t.is(await environment.wheel(named), undefined, 'the lock is not known yet')
  await environment.begin()
  t.is((await environment.wheel(named))?.sha256, named)
  t.is(await environment.wheel(other), undefined, 'nobody can ask what else is here')
  const { signal } = new AbortController()
  t.deepEqual(await members?.offered([named], signal), new Set([named]))
  await members?.fetch({ sha256: named, sizeBytes: 1 }, '/nowhere', signal)
  t.deepEqual(fetched, [['wheel', 'you']])
})

test('a program of the requirements is found by its name alone', async (t) => {
  const path = await mkdtemp(join(tmpdir(), 'swarm-layer-'))
  t.teardown(async () => await rm(path, { recursive: true }))
  await mkdir(join(path, 'bin'))
  await writeFile(join(path, 'bin', 'torchrun'), '')
  const { environment } = await testEnvironment(t, { pinned: 'x', path })
  await environment.begin()
  const programs = ['torchrun', 'python', '../bin/torchrun', '']
  const found = await Promise.all(programs.map(async (program) => await environment.hasProgram(program)))
  t.deepEqual(found, [true, false, false, false])
})
