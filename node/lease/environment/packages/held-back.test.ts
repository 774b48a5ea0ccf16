import test from 'ava'
import { heldBack } from './held-back.ts'
import { type LockEntry, parseRequirements } from './requirements.ts'

const lockOf = (versions: Record<string, string>): LockEntry[] =>
  Object.entries(versions).map(([name, version]) => ({ name, version, marker: '', hashes: [] }))

test('a release that is passed over for lack of a wheel is named, and one that conflicts is not', async (t) => {
  const newest = lockOf({ 'hydra-core': '1.3.2', fsspec: '2025.9.0', tqdm: '4.67.1' })
  const ask: Parameters<typeof heldBack>[0] = async (_lines, _flags, pins) =>
    pins === 'hydra-core==1.3.2\n'
      ? { output: 'cause: Because antlr4-python3-runtime==4.9.3 has no usable\n    wheels and hydra-core==1.3.2 …' }
      : { result: newest }
  const lock = lockOf({ 'hydra-core': '0.11.3', fsspec: '2025.3.0', tqdm: '4.67.1' })
  t.deepEqual(await heldBack(ask, parseRequirements('hydra-core\nfsspec>=2024\ntqdm\n'), lock), [
    'hydra-core 0.11.3 instead of 1.3.2, which depends on a package without a wheel'
  ])
})

test('uv is not asked again about pinned lines', async (t) => {
  const ask = async (): Promise<never> => {
    throw new Error('uv was asked')
  }
  t.deepEqual(await heldBack(ask, parseRequirements('tqdm==4.60.0\n'), lockOf({ tqdm: '4.60.0' })), [])
})
