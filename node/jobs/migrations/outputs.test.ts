import test from 'ava'
import { storedJson } from '../../core/store/database.ts'
import { openStore } from '../../core/store/store.ts'
import { scratch } from '../../files/data/_sets.ts'
import { History, type HistoryEntry } from '../history/history.ts'
import { convertOutputs } from './outputs.ts'

test('what a kept result lacks is said with its other missing files, once', async (t) => {
  const store = await openStore({ dir: await scratch(t) })
  t.teardown(async () => await store.close())
  const history = new History(store.history)
  const kept = { untilAt: 7, leftOut: ['logs/: empty'] }
  const unpacked = [{ folder: '', kept, leftBehind: 'cache' }, { folder: '/result', kept }, { folder: '/other' }]
  await store.jobs.put('j-recent', Buffer.from(JSON.stringify({ unpacked })))
  await history.put([{ view: { job: 'j-old', submittedAt: 1 }, record: { unpacked } } as unknown as HistoryEntry])
  await convertOutputs({ store })
  await convertOutputs({ store })
  const expected: unknown = {
    unpacked: [
      { folder: '', kept: { untilAt: 7 }, leftBehind: 'the metadata of logs/: empty; cache' },
      { folder: '/result', kept: { untilAt: 7 } },
      { folder: '/other' }
    ]
  }
  const records: unknown[] = (await store.jobs.values().all()).map((bytes) => storedJson(bytes))
  t.deepEqual([...records, (await history.get('j-old'))?.record], [expected, expected])
})
