import test from 'ava'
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
