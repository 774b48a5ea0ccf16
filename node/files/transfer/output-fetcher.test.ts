import test from 'ava'
import { deadline, pause } from '../../core/waiting.ts'
import type { Effect } from '../../../protocol/effects.ts'
import { systemClock } from '../../core/clock.ts'
import type { BlobStore } from './blobs.ts'
import type { TransferClient } from './client.ts'
import type { JobFiles, JobRecord } from './job-files.ts'
import { OutputFetcher } from './output-fetcher.ts'

test('a result that is larger than this node takes is not asked for, and the setting is named', async (t) => {
  const asked = (): never => t.fail('it was asked for') as never
  const fetcher = new OutputFetcher({
    client: { fetchBlob: asked } as unknown as TransferClient,
    blobs: { obtain: asked } as unknown as BlobStore,
    files: {} as unknown as JobFiles,
    clock: systemClock,
    maxBytes: () => 2 ** 30,
    emit: () => {}
  })
  const output = { peer: 'one', name: 'one', blob: { sha256: 'a'.repeat(64), sizeBytes: 2 ** 40 } }
  const effect = { job: 'j-0123456789abcdef', attempt: 1, holders: ['one'], outputs: [output] }
  const record = { unpacked: [] } as unknown as JobRecord
  const { row, isRetryable } = await fetcher.fetch(
    effect as unknown as Extract<Effect, { type: 'fetchResult' }>,
    output,
    record,
    new AbortController().signal
  )
  t.like(row, { missing: true, reason: 'it has 1048576 MiB, but --max-result allows 1024 MiB here' })
  t.false(isRetryable)
})

test('the deadline of a download aborts when its time is up, unless its scope has ended before', async (t) => {
  const caller = new AbortController()
  const ended = deadline(1, caller.signal)
  ended[Symbol.dispose]()
  using due = deadline(2, caller.signal)
  using distant = deadline(3_600_000, caller.signal)
  await t.throwsAsync(pause(3_600_000, due.signal), { any: true, name: 'TimeoutError' })
  t.false(ended.signal.aborted)
  caller.abort('left')
  t.is(distant.signal.reason, 'left')
})
