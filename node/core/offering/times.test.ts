import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { momentText } from '../text/moment.ts'
import { OfferTimes } from './times.ts'

const at = (text: string) => new Date(text).getTime()
const NOON = at('2026-12-22T12:00')

function fileFor(t: ExecutionContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-times-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  return join(dir, 'pause.json')
}

test('a pause outlives its process, and ends by itself or when the owner says so', (t) => {
  const file = fileFor(t)
  const start = () => new OfferTimes({ file, hours: '', overtimeMs: 0 })
  t.is(start().closed(NOON), undefined)
  start().pause(NOON + 1000)
  t.deepEqual(start().closed(NOON), { by: 'pause', untilAt: NOON + 1000 })
  t.is(start().closed(NOON + 1000), undefined)
  start().pause(undefined)
  t.deepEqual(start().closed(NOON * 2), { by: 'pause' })
  start().resume()
  t.is(start().closed(NOON), undefined)
  t.deepEqual(readdirSync(join(file, '..')), [])
})

test('a damaged file still counts as the pause that its owner asked for', (t) => {
  const file = fileFor(t)
  writeFileSync(file, '{"unt')
  t.deepEqual(new OfferTimes({ file, hours: '', overtimeMs: 0 }).closed(NOON), { by: 'pause' })
})

test('jobs have to be over at the end of the hours, or after the overtime', (t) => {
  const times = new OfferTimes({ file: fileFor(t), hours: '10-14', overtimeMs: 3_600_000 })
  t.is(times.jobsEndAt(NOON), at('2026-12-22T15:00'))
  t.deepEqual(times.closed(at('2026-12-22T14:00')), { by: 'hours', untilAt: at('2026-12-23T10:00') })
  t.is(times.jobsEndAt(at('2026-12-22T14:00')), undefined)
  times.setHours('always')
  t.is(times.closed(at('2026-12-22T14:00')), undefined)
  t.is(times.jobsEndAt(NOON), undefined)
})

test('a moment is written with as much as is needed to tell its day', (t) => {
  t.is(momentText(at('2026-12-22T22:00'), NOON), '22:00')
  t.is(momentText(at('2026-12-23T08:05'), NOON), 'Wednesday 8:05')
  t.is(momentText(at('2026-12-29T08:00'), NOON), '2026-12-29 8:00', 'the same weekday could be meant')
})

test('the coming windows begin after a pause, and include overtime', (t) => {
  const times = new OfferTimes({ file: fileFor(t), hours: 'mon-fri 18-8, sat-sun', overtimeMs: 3_600_000 })
  t.deepEqual(times.windows(NOON)[0], { opensAt: at('2026-12-22T18:00'), endsAt: at('2026-12-23T09:00') })
  t.deepEqual(times.windows(NOON)[3], { opensAt: at('2026-12-25T18:00'), endsAt: at('2026-12-28T01:00') })
  const opensAt = at('2026-12-23T20:00')
  times.pause(opensAt)
  t.like(times.windows(NOON)[0], { opensAt })
  times.setHours('')
  t.deepEqual(times.windows(NOON), [{ opensAt }])
})
