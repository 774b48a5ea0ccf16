import test from 'ava'
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../core/text/duration.ts'
import { setUp, until } from '../_set-up.ts'
import { replay, type ReplayResult, type ServiceTrace } from './_replay.ts'
import { WarmHours, warmHoursPerWeek, withUsedHour } from './warm.ts'

const MONDAY_AT = new Date(2026, 0, 5).getTime()

/** Replays requests at these times of day, given as [day, hour]. Day 0 is a Monday. */
function run(plan: Partial<ServiceTrace>, days: number, times: Array<[number, number]> = []): ReplayResult {
  const requests = times.map(([day, hour]) => ({ at: MONDAY_AT + day * DAY_MS + hour * HOUR_MS, durationMs: 1000 }))
  const options = { fromAt: MONDAY_AT, toAt: MONDAY_AT + days * DAY_MS, gpus: 1, startMs: 3 * MINUTE_MS }
  return replay([{ ...plan, requests }], options)[0] as ReplayResult
}

test('a replica is ready when its hours begin, and stops when they end', (t) => {
  const { cold, starts, gpuMs } = run({ warm: 'mon-fri 8-24' }, 6.9, [[1, 8]])
  t.deepEqual({ cold, starts, hours: Math.round(gpuMs / HOUR_MS) }, { cold: 0, starts: 5, hours: 80 })
})

test('a budget and a suspension win', (t) => {
  t.is(run({ warm: 'always', affordable: 0 }, 1).starts, 0)
  t.is(run({ warm: 'always', replicas: 0 }, 1).starts, 0)
})

test('auto keeps an hour warm for a week after its last request', (t) => {
  t.is(run({ warm: 'auto' }, 2).starts, 0)
  t.is(run({ warm: 'auto' }, 14, [[0, 9.5]]).starts, 8)
  const nextWeek = run({ warm: 'auto' }, 8, [
    [0, 9.1],
    [7, 9.9]
  ])
  t.is(nextWeek.cold, 1)
})

test("the hours are those of the user's time zone", (t) => {
  const at = (time: string): number => Date.parse(`2026-01-05T${time}+05:45`)
  const timeZone = 'Asia/Kathmandu'
  const hours = new WarmHours()
  t.deepEqual(hours.at({ warm: 'mon 2-9', timeZone }, at('01:00')), { isOpen: false, untilAt: at('02:00') })
  t.true(hours.at({ warm: 'mon 2-9', timeZone: 'Asia/Tokyo' }, at('01:00')).isOpen, 'after an update from elsewhere')
  const usedHours = withUsedHour({ timeZone }, at('09:50'))
  t.deepEqual(hours.at({ warm: 'auto', usedHours, timeZone }, at('09:05')), { isOpen: true, untilAt: at('10:00') })
})

test('overlapping hours count once', (t) => {
  t.is(warmHoursPerWeek({ warm: 'sat 22-8, sun 0-10' }, MONDAY_AT), 12)
  t.is(warmHoursPerWeek({ warm: 'always' }, MONDAY_AT), 168)
})

test('auto learns from requests and not from health checks, and remembers after an update and a restart', async (t) => {
  const { services, open, begin, ask } = await setUp(t, () => (_req, res) => res.end('{}'))
  const plan = { replicas: { min: 0, max: 1 }, warm: 'auto', idleMs: 1000 }
  await begin(plan)
  t.is((await until(services, ({ state }) => state === 'idle')).warm?.hoursPerWeek, 0)
  await (await ask({ model: 'chat' })).text()
  await until(services, ({ warm }) => warm?.hoursPerWeek !== 0)
  await begin(plan)
  await services.close()
  const restarted = open()
  await restarted.open()
  t.true(((await restarted.view('chat')).warm?.hoursPerWeek ?? 0) >= 7)
})
