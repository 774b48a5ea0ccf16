import test from 'ava'
import { openStore } from '../../core/store/store.ts'
import { scratch } from '../../files/data/_sets.ts'
import { History, type HistoryEntry } from '../history/history.ts'
import { convertHistory } from './history.ts'

const entry = (job: string, view: object): HistoryEntry =>
  ({ view: { job, submittedAt: 1, members: [], funnel: { refusals: [] }, ...view }, diskBytes: 0 }) as never

test('old jobs get their codes and fields, and a damaged record stops nothing', async (t) => {
  const store = await openStore({ dir: await scratch(t) })
  t.teardown(async () => await store.close())
  const history = new History(store.history)
  const lost = { cause: 'provider-lost', detail: 'silent for 60 s' }
  await history.put([
    entry('j-plan', { outcome: { cause: 'succeeded', detail: 'dry run: nothing was started' } }),
    entry('j-ran', { startedAt: 2, outcome: { cause: 'succeeded', detail: '' }, members: [{ lost }] }),
    entry('j-refused', { funnel: { refusals: [{ example: 'python: asked 3.13, have 3.12' }] } })
  ])
  await store.history.put('at/0/j-damaged', Buffer.from('{"view'))
  await store.history.put('at/0/j-odd', Buffer.from('{"viex":{}}'))
  await convertHistory({ store })
  t.like((await history.get('j-plan'))?.view, { dryRun: true, outcome: { reasonCode: 'plan-only' } })
  t.like((await history.get('j-ran'))?.view, { dryRun: undefined, members: [{ lost: { reasonCode: 'silent' } }] })
  t.like((await history.get('j-refused'))?.view.funnel.refusals, [
    { mismatch: { field: 'python', asked: '3.13', have: '3.12' } }
  ])
})
