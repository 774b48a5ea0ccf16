import test from 'ava'
import { Bench, running } from './_bench.ts'
import { alice, JOB, REQUESTER } from './_fixtures.ts'
import { unerasedLeases, whyNotErasable } from './erase.ts'
import { applyErased, withoutHostedText } from './redact.ts'
import type { ProviderTable } from './state.ts'

test("a table for a backup keeps exit codes, and the text of the node's own jobs only", (t) => {
  const requester = 'anna'
  const detail = 'SECRET'
  const lastReport = { values: { SECRET: 1 } }
  const outcome = { exitCode: 3, detail, lastLines: ['SECRET'] }
  const commit = { name: 'SECRET', command: ['SECRET'], data: [{ name: 'SECRET' }], image: { name: 'SECRET' } }
  const result = { outcome, lastReport }
  const members = { exits: [{ outcome }], held: { outcome }, ends: { b: { detail } }, lost: [{ detail }] }
  const table = {
    leases: {
      a: {
        requester,
        name: 'SECRET',
        needs: {},
        commit,
        exited: outcome,
        end: { detail, lost: detail },
        ending: { detail },
        refusal: { asked: detail, have: detail }
      }
    },
    gangs: { a: { requester, commit, outcome, lastReport, result, ...members } },
    copies: { a: { requester, result } }
  } as unknown as ProviderTable
  const redacted = withoutHostedText(table, 'olga')
  t.notRegex(JSON.stringify(redacted), /SECRET/)
  t.is(redacted.gangs['a']?.result?.outcome.exitCode, 3)
  t.deepEqual(withoutHostedText(table, 'anna'), table)
})

const TARGET = { job: JOB, requester: REQUESTER }

test('a job can be erased once its lease has ended and its result is acknowledged', (t) => {
  for (const [phase, gang, isErasable] of [
    ['running', { phase: 'closed' }, false],
    ['ended', { phase: 'finishing', started: {} }, false],
    ['ended', { phase: 'closed', started: {} }, true],
    ['ended', { phase: 'forming' }, true]
  ] as const) {
    const table = { leases: { a: { ...TARGET, phase } }, gangs: { a: { ...TARGET, ...gang } } }
    t.is(whyNotErasable(table as unknown as ProviderTable, TARGET) === undefined, isErasable)
  }
})

test('a requester erases only its own lease', (t) => {
  const { table } = running().state
  const lease = `${JOB}/1`
  t.deepEqual(unerasedLeases(table, TARGET), [lease])
  for (const other of [{ job: 'j-other' }, { requester: 'other' }])
    t.deepEqual(unerasedLeases(table, { ...TARGET, ...other }), [])
  t.deepEqual(applyErased(table, lease, 'other'), table)
  t.deepEqual(applyErased(table, `${JOB}/2`, REQUESTER), table)
  const erased = applyErased(table, lease, REQUESTER)
  t.deepEqual(unerasedLeases(erased, TARGET), [])
  t.deepEqual(erased.leases[lease]?.commit?.command, [])
})

test('a deletion request leaves a running job alone, and erases a released hold', (t) => {
  const held = new Bench(alice)
  held.granted()
  held.hear(REQUESTER, { type: 'release', job: JOB, attempt: 1, cause: 'stopped' }).stopped()
  for (const [bench, left] of [
    [running(), 1],
    [held, 0]
  ] as const) {
    t.is(unerasedLeases(bench.state.table, TARGET).length, 1)
    bench.feed({ type: 'command', command: { type: 'eraseJob', ...TARGET } })
    t.is(unerasedLeases(bench.state.table, TARGET).length, left)
  }
})
