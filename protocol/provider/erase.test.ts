import test from 'ava'
import { withoutHostedText } from './redact.ts'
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
    leases: { a: { requester, name: 'SECRET', needs: {}, commit, exited: outcome, end: { detail } } },
    gangs: { a: { requester, commit, outcome, lastReport, result, ...members } },
    copies: { a: { requester, result } }
  } as unknown as ProviderTable
  const redacted = withoutHostedText(table, 'olga')
  t.notRegex(JSON.stringify(redacted), /SECRET/)
  t.is(redacted.gangs['a']?.result?.outcome.exitCode, 3)
  t.deepEqual(withoutHostedText(table, 'anna'), table)
})
