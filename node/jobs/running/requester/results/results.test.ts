import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import type { JobRecord } from '../../../../files/transfer/job-files.ts'
import type { JobView } from '../../../job.ts'
import type { NodeParts } from '../../parts.ts'
import { jobResult } from './results.ts'

const NO_PARTS = {} as NodeParts

test('however a job ends, a member whose output is not in the result has lost its files', async (t) => {
  const row = { peer: 'p1', name: 'one', folder: '/out/one', sha256: '', sizeBytes: 3, missing: false, reason: '' }
  const record = { unpacked: [row] } as unknown as JobRecord
  const members = [
    { peer: 'p1', name: 'one' },
    { peer: 'p2', name: 'two' },
    { peer: 'p3', name: 'three', lost: { at: 1, cause: 'provider-lost', detail: '' } }
  ]
  const missing = async (view: object, cause: string) =>
    (
      await jobResult({ job: 'j-1', output: '/out', members, ...view } as never, { cause } as never, record, NO_PARTS)
    ).providers
      .filter((provider) => provider.missing)
      .map(({ name }) => name)
  t.deepEqual(await missing({ startedAt: 1 }, 'succeeded'), ['two'])
  for (const cause of ['failed', 'stopped', 'term-over', 'provider-lost', 'driver-lost'])
    t.deepEqual(await missing({ startedAt: 1 }, cause), ['two', 'three'], cause)
  t.deepEqual(await missing({ startedAt: undefined }, 'succeeded'), [])
  t.deepEqual(await missing({ lastRanOn: [row] }, 'stopped'), [], 'its backup was returned')
})

test('a provider that could not keep its files is not said to have ended', async (t) => {
  const members = [
    { peer: 'p1', name: 'one', unkept: 'ENOSPC: no space left on device, write' },
    { peer: 'p2', name: 'two' }
  ]
  const view = { job: 'j-1', output: '/out', startedAt: 1, members } as unknown as JobView
  const { providers } = await jobResult(view, { cause: 'succeeded' } as never, undefined, NO_PARTS)
  t.deepEqual(
    providers.map(({ reason }) => reason),
    [
      'its node could not store the files that the program wrote: ENOSPC: no space left on device, write',
      'its node stopped before packing the files that the program wrote there'
    ]
  )
})

test('a result names the log file of its own job', async (t) => {
  const logOf = async (record: Partial<JobRecord> | undefined): Promise<string> => {
    const view = { job: 'j-1', output: '/out', members: [] } as unknown as JobView
    return (await jobResult(view, {} as never, record as JobRecord | undefined, NO_PARTS)).log
  }
  t.is(await logOf({ unpacked: [], logName: 'log-2.txt' }), '/out/log-2.txt')
  t.is(await logOf({ unpacked: [] }), '/out/log.txt')
  t.is(await logOf(undefined), '/out/log.txt')
})

test('if the log was deleted, a result that is unpacked elsewhere names the place where it was', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-results-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  const parts = { files: { logFile: () => join(folder, 'gone') } } as unknown as NodeParts
  const record = { unpacked: [], logName: 'log-2.txt' } as unknown as JobRecord
  const view = { job: 'j-1', output: '/out', members: [] } as unknown as JobView
  t.is((await jobResult(view, {} as never, record, parts, join(folder, 'new'))).log, '/out/log-2.txt')
})
