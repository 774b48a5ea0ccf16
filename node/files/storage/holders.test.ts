import { streamPair } from '@libp2p/utils'
import test from 'ava'
import { scratch } from '../data/_sets.ts'
import { systemClock } from '../../core/clock.ts'
import { sendLine } from '../transfer/wire.ts'
import { PROGRAM_STORAGE } from './room.ts'
import { StorageService } from './service.ts'

test('a holder whose index is too large is told to stop', async (t) => {
  const [near, far] = await streamPair()
  const closed = new Promise((resolve) => far.addEventListener('close', resolve))
  const service = new StorageService({
    self: 'requester',
    room: PROGRAM_STORAGE,
    config: { dataDir: await scratch(t), network: 'lab', storageMib: 1, savedMib: 1, retentionMs: 1000 },
    clock: systemClock,
    network: { openStream: async () => near },
    sign: () => new Uint8Array(64),
    verify: () => true
  })
  t.teardown(() => service.stop())
  const source = service.source('requester', 'j-0123456789abcdef', 2)
  await sendLine(far, { ok: true, sizeBytes: 2 ** 40 })
  await t.throwsAsync(source.index('holder', new AbortController().signal), { code: 'too-large' })
  await closed
})
