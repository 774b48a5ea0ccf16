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

test('a failed setup script is described by its field, whatever the sentence says', (t) => {
  const why = { detail: 'reworded', reasonCode: 'setup-script', diagnosis: { setupSummary: 'exit code 3' } }
  t.is(outcomeText({ members: [] }, outcomeOf('failed', why)), 'the setup script failed: exit code 3')
})

test('a refusal is explained by its fields, whatever the sentence says', (t) => {
  const lineOf = (code: string, field: string, asked: string, have: string): string =>
    refusalLines({ refusals: [{ code, count: 1, example: 'reworded', mismatch: { field, asked, have } }] }, 'me').join()
  t.regex(lineOf('price', 'currency', 'USD', 'EUR'), /price is in EUR.*limit is in USD/)
  t.regex(lineOf('feature', 'features', 'volumes', 'mpi'), /keeps no volumes/)
  t.regex(lineOf('image', 'image.arch', 'arm64', 'x64'), /linux\/amd64/)
})
