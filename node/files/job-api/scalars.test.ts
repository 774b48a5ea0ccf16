import test, { type ExecutionContext } from 'ava'
import { encodeBody, maxBytesOf } from '../../../protocol/messages/codec.ts'
import type { ScalarCurve } from '../../../protocol/messages/scalars.ts'
import { openJobApi } from './_listener.ts'
import { ScalarCollector } from './scalars.ts'

async function open(t: ExecutionContext) {
  const sent: Array<{ curves: ScalarCurve[]; summary: ScalarCurve[] }> = []
  const collector = new ScalarCollector((report) => void sent.push(report))
  t.teardown(() => collector.stop())
  const { jobApi, url } = await openJobApi(t)
  jobApi.add(collector.route)
  const post = async (body: unknown) => await fetch(`${url}/scalars`, { method: 'POST', body: JSON.stringify(body) })
  return { sent, collector, post }
}

function curve(tag: string, from: number, length: number): ScalarCurve {
  const steps = Array.from({ length }, (_, at) => from + at)
  return { run: '', tag, steps, values: steps.map(Math.sin) }
}

test('a long curve is sampled with its own values and both ends, and a short one stays complete', async (t) => {
  const { sent, collector, post } = await open(t)
  for (let part = 0; part < 5; part++) await post([curve('long', part * 10_000, 10_000), curve('short', part * 50, 50)])
  collector.flush()
  for (const curves of [sent.flatMap((each) => each.curves), sent.at(-1)?.summary ?? []]) {
    const stepsOf = (name: string) => curves.flatMap(({ tag, steps }) => (tag === name ? steps : []))
    for (const { steps, values } of curves) t.deepEqual(values, steps.map(Math.sin))
    t.deepEqual(stepsOf('short'), curve('', 0, 250).steps)
    t.deepEqual([stepsOf('long')[0], stepsOf('long').at(-1)], [0, 49_999])
    t.true(stepsOf('long').length < 2000)
  }
})

test('a sample keeps a spike and a NaN', async (t) => {
  const { sent, post } = await open(t)
  const long = curve('loss', 0, 30_000)
  await post([{ ...long, values: long.values.with(15_001, 1000).with(17_777, NaN) }])
  for (const curves of [sent[0]?.curves, sent[0]?.summary])
    for (const step of [15_001, 17_777]) t.true(curves?.[0]?.steps.includes(step))
})

test('a sample has the step at which a run resumed, and nothing that it replaced', async (t) => {
  const { sent, collector, post } = await open(t)
  await post([curve('loss', 0, 30_000)])
  await post([curve('loss', 20_001, 500)])
  collector.flush()
  t.is(sent[1]?.curves[0]?.steps[0], 20_001)
  t.is(Math.max(...(sent[1]?.summary[0]?.steps ?? [])), 20_500)
})

test('the most curves with the longest names fit into messages, and one more gets a warning', async (t) => {
  const { sent, post } = await open(t)
  const answer = await post(Array.from({ length: 1001 }, (_, at) => curve(String(at).padEnd(500), 2 ** 52, 45)))
  t.regex(await answer.text(), /only the first 1000/)
  t.is(sent.flatMap(({ curves }) => curves).length, 1000)
  for (const { curves } of sent) {
    const body = encodeBody({ type: 'scalars', job: '', attempt: 1, epoch: 1, number: 1, curves }, () => t.fail())
    t.true(body.length + 1024 < maxBytesOf('scalars'))
  }
})

test('invalid curves are refused', async (t) => {
  const { sent, post } = await open(t)
  for (const bad of [null, curve('a', 0.5, 1), curve('µ'.repeat(251), 0, 1), { ...curve('a', 0, 2), values: [1] }])
    t.is((await post([bad])).status, 400)
  t.deepEqual(sent, [])
})
