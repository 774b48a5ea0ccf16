import test from 'ava'
import { bidOf, needsOf, Script } from '../../../protocol/requester/_script.ts'
import { quote, type QuotedJob, type QuoteOptions } from './quote.ts'

const { state } = new Script().report({
  type: 'contacts',
  contacts: { mine: [], friends: { a: 'anna', b: 'ben' }, banned: ['banned'] }
})
const JOB = { needs: needsOf(), command: [] }

test("a banned provider's price does not raise the ceiling", async (t) => {
  const ask = async () =>
    Object.entries({ a: 1, banned: 9 }).map(([peer, priceMicroPerGpuHour]) => ({
      peer,
      body: bidOf({ priceMicroPerGpuHour })
    }))
  t.deepEqual(await quote(JOB, { inquiries: { ask }, state, only: [], audience: undefined }), [
    { lowestMicro: 1, highestMicro: 1 }
  ])
})

test('only the audience is asked, and only the friends in it for a part of a split model', async (t) => {
  const needs = needsOf({ gpus: { models: [], count: 1, minMemoryGb: 80, maxMemoryGb: 0 } })
  const split = { memberMib: 1024, layerMib: 1024 } as QuotedJob['split']
  for (const [job, audience, expected] of [
    [{ needs }, ['a', 'x'], ['80 GB: a,x']],
    [{ split }, ['a'], ['0 GB: a']],
    [{ needs, split }, ['a', 'x'], ['80 GB: a,x', '2 GB: a']],
    [{ needs, split }, undefined, ['80 GB: anyone', '2 GB: a,b']]
  ] as const) {
    const asked: string[] = []
    const ask: QuoteOptions['inquiries']['ask'] = async ({ gpus }, peers) => {
      asked.push(`${gpus?.minMemoryGb ?? 0} GB: ${peers?.join() ?? 'anyone'}`)
      return []
    }
    await quote({ ...JOB, ...job }, { inquiries: { ask }, state, only: [], audience })
    t.deepEqual(asked, [...expected])
  }
})
