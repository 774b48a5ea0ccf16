import test from 'ava'
import { openJobApi } from './_listener.ts'
import { type ProgramReport, Reporter, parseReport, reportRoute } from './report.ts'

test('the first report is sent at once, then only the newest one follows, and flush sends it without delay', async (t) => {
  const sent: ProgramReport[] = []
  const next = Promise.withResolvers<void>()
  const reporter = new Reporter((report) => {
    sent.push(report)
    if (sent.length === 2) next.resolve()
  })
  t.teardown(() => reporter.stop())
  for (const step of [1, 2, 3]) reporter.submit({ step, metrics: {} })
  t.deepEqual(
    sent.map(({ step }) => step),
    [1]
  )
  await next.promise
  t.deepEqual(
    sent.map(({ step }) => step),
    [1, 3]
  )
  reporter.submit({ step: 4, metrics: {} })
  reporter.flush()
  t.deepEqual(
    sent.map(({ step }) => step),
    [1, 3, 4]
  )
  reporter.flush()
  t.is(sent.length, 3, 'nothing is sent twice')
})

test('a limited number of urgent reports is sent without delay, with the one that waits before them', (t) => {
  const sent: number[] = []
  const reporter = new Reporter(({ step }) => void sent.push(step))
  t.teardown(() => reporter.stop())
  reporter.submit({ step: 1, metrics: {} })
  reporter.submit({ step: 2, metrics: {} })
  for (let step = 3; step < 40; step++) reporter.submit({ step, metrics: {} }, true)
  t.deepEqual(sent, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10])
})

test('invalid reports are refused, and a metric can be NaN or infinite', async (t) => {
  t.deepEqual(parseReport({ step: 3, metrics: { loss: 0.5, top: 'NaN', low: '-Infinity' } }), {
    step: 3,
    metrics: { loss: 0.5, top: NaN, low: -Infinity }
  })
  t.deepEqual(parseReport({}), { step: 0, metrics: {} })
  for (const bad of [
    { step: -1 },
    { step: 1.5 },
    { step: '3' },
    { metrics: 3 },
    { metrics: { loss: 'x' } },
    { metrics: { 'a b': 1 } },
    { metrics: { ['x'.repeat(65)]: 1 } },
    { metrics: Object.fromEntries(Array.from({ length: 33 }, (_, at) => [`m${at}`, at])) },
    JSON.parse('{"metrics": {"__proto__": 1}}') as unknown
  ])
    t.throws(() => parseReport(bad), { name: 'JobApiRefusal' }, JSON.stringify(bad))
})

test('the route accepts only a POST of JSON', async (t) => {
  const sent: ProgramReport[] = []
  const { jobApi, url } = await openJobApi(t)
  const reporter = new Reporter((report) => void sent.push(report))
  t.teardown(() => reporter.stop())
  jobApi.add(reportRoute(reporter))
  const post = async (body: string) => (await fetch(`${url}/report`, { method: 'POST', body })).status
  t.is(await post('{"step": 7, "metrics": {"loss": 1e300}}'), 204)
  t.is(await post('{"step": NaN}'), 400)
  t.is((await fetch(`${url}/report`)).status, 405)
  t.deepEqual(sent, [{ step: 7, metrics: { loss: 1e300 } }])
})
