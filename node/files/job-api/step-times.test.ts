import type { IncomingMessage } from 'node:http'
import { Readable } from 'node:stream'
import test, { type ExecutionContext } from 'ava'
import { stepTimesOf } from '../../core/usage/_step-times.ts'
import { openJobApi } from './_listener.ts'
import { StepTimesCollector } from './step-times.ts'

/** A member whose only peer gives this answer. */
async function member(t: ExecutionContext, answer: unknown) {
  const ask = async () => Readable.from(Buffer.from(JSON.stringify(answer))) as IncomingMessage
  const collector = new StepTimesCollector({ ask }, () => ['other'])
  const { jobApi, url } = await openJobApi(t)
  jobApi.add(collector.route)
  const post = async (body: unknown) => await fetch(`${url}/step-times`, { method: 'POST', body: JSON.stringify(body) })
  const warnings = async (world: number): Promise<string[]> => {
    const all: string[] = []
    for (let posts = 0; posts < 4; posts++) {
      const response = await post(stepTimesOf(500, 3400, { world }))
      all.push(...((await response.json()) as { warnings: string[] }).warnings)
    }
    return all
  }
  return { collector, post, warnings }
}

const WAITING = [stepTimesOf(500, 3400, { rank: 2 })]

test('rank 0 gets one warning, once all processes are known to wait', async (t) => {
  const { warnings } = await member(t, WAITING)
  t.deepEqual(await warnings(3), [])
  t.is((await warnings(2)).length, 1)
})

test('a slow process on the same member is not mistaken for the network', async (t) => {
  const { collector, post, warnings } = await member(t, WAITING)
  await post(stepTimesOf(3800, 100, { rank: 1 }))
  t.deepEqual(await warnings(3), [])
  t.is(collector.slowest()?.rank, 1)
})

test('invalid times are refused, and a member without the route causes no warning', async (t) => {
  const { post, warnings } = await member(t, { error: 'not found' })
  for (const body of [null, {}, stepTimesOf(-1, 0)]) t.is((await post(body)).status, 400)
  t.deepEqual(await warnings(2), [])
})
