import test from 'ava'
import { outcomeOf } from '../../../protocol/messages/make.ts'
import type { Reason } from '../../../protocol/messages/messages.ts'
import { outcomeText } from './outcome.ts'
import { refusalLines } from './refusals.ts'

test('a failed stage is named by its code, whatever the sentence says', (t) => {
  const textOf = (why: Reason): string => outcomeText({ members: [] }, outcomeOf('environment-failed', why))
  t.regex(textOf({ detail: 'no shell', reasonCode: 'image' }), /^the program cannot start in its image: no shell/)
  for (const reasonCode of ['packages', 'of-newer-version', 'constructor'])
    t.regex(textOf({ detail: 'the image package is missing', reasonCode }), /^the Python environment/)
})

test('a job that reaches its time limit says whose limit that was', (t) => {
  const textOf = (limit: object): string =>
    outcomeText({ members: [], maxTimeMs: 180_000, ...limit }, outcomeOf('term-over', ''))
  t.is(textOf({}), 'the time limit was reached (--max-time)')
  t.regex(textOf({ maxTimeBy: 'network' }), /^the network's time limit of 3 min was reached.*swarm network limit/)
  t.regex(textOf({ maxTimeBy: 'provider' }), /^its provider's time limit of 3 min was reached.*--max-term/)
})

test('a failed setup script is described by its field, whatever the sentence says', (t) => {
  const why = { detail: 'reworded', reasonCode: 'setup-script', diagnosis: { setupSummary: 'exit code 3' } }
  t.is(outcomeText({ members: [] }, outcomeOf('failed', why)), 'the setup script failed: exit code 3')
})

test('a refusal is explained by its fields, whatever the sentence says', (t) => {
  const lineOf = (code: string, field: string, asked: string, have: string): string =>
    refusalLines({ refusals: [{ code, count: 1, example: 'reworded', mismatch: { field, asked, have } }] }, 'me').join()
  t.regex(lineOf('price', 'currency', 'USD', 'EUR'), /price is in EUR.*limit is in USD/)
  t.regex(lineOf('term', 'timeLimitMs', '1800000', '60000'), /network limit --max-time.*30 min, and the limit is 1 min/)
  t.regex(lineOf('feature', 'features', 'volumes', 'mpi'), /keeps no volumes/)
  t.regex(lineOf('image', 'image.arch', 'arm64', 'x64'), /linux\/amd64/)
})
