import test from 'ava'
import { ADVANCE_USED_UP } from '../../../protocol/fit/advance.ts'
import { CONDA_UNSOLVED } from '../../../protocol/fit/features.ts'
import { LOG_LIMIT_TEXT } from '../../../protocol/limits.ts'
import { describeFunnel, emptyFunnel } from '../../../protocol/market/funnel.ts'
import { outcomeOf } from '../../../protocol/messages/make.ts'
import type { EndCause, Reason, ReasonCode } from '../../../protocol/messages/messages.ts'
import { endedWithStudy, reasonCodeOf } from '../../../protocol/older-texts.ts'
import { REPLACED } from '../../../protocol/requester/losses.ts'
import { type Obstacle, OBSTACLES, unpaidReason } from '../../../protocol/requester/payment/obstacles.ts'
import { SETUP_FAILURE, STRICT_FAILURE } from '../../files/transfer/log-notes.ts'
import { outcomeText } from './outcome.ts'
import { refusalLines } from './refusals.ts'

const SENTENCES: Array<[ReasonCode | undefined, EndCause, string]> = [
  ['strict', 'failed', `${STRICT_FAILURE}no six`],
  ['setup-script', 'failed', `${SETUP_FAILURE}exit code 1`],
  ['conda-unsolved', 'not-started', `${CONDA_UNSOLVED}nothing provides x`],
  ['log-limit', 'failed', `its log ${LOG_LIMIT_TEXT} 64 MiB`],
  ['advance-used-up', 'unpaid', ADVANCE_USED_UP],
  ['replaced', 'provider-lost', REPLACED.detail],
  ['too-few-bids', 'no-provider', describeFunnel(emptyFunnel())],
  ['silent', 'provider-lost', 'silent for 10 s'],
  ['lead-silent', 'driver-lost', 'the lead: silent for 10 s'],
  ['lead-lost', 'term-over', 'the lead: its term is over'],
  ['mount', 'environment-failed', 'volume images cannot be mounted at /work'],
  ['apt', 'environment-failed', 'packages imagemagick cannot be unpacked'],
  ['image', 'environment-failed', 'the image has no python3'],
  ['packages', 'environment-failed', 'scikit-image cannot be installed'],
  [undefined, 'failed', 'the image has no python3']
]

test('the sentences that older nodes send and parse give the same codes', (t) => {
  for (const [code, cause, detail] of SENTENCES) t.is(reasonCodeOf({ cause, detail }), code, detail)
  for (const obstacle of Object.keys(OBSTACLES) as Obstacle[]) {
    const { detail, reasonCode } = unpaidReason(obstacle)
    t.is(reasonCodeOf({ cause: 'unpaid', detail }), reasonCode, obstacle)
  }
  t.true(endedWithStudy({ reason: 'the study ended: stopped' }))
  t.false(endedWithStudy({ reason: 'its job was stopped' }))
})

test('a failed stage is named by its code, whatever the sentence says', (t) => {
  const textOf = (why: Reason): string => outcomeText({ members: [] }, outcomeOf('environment-failed', why))
  t.regex(textOf({ detail: 'no shell', reasonCode: 'image' }), /^the program cannot start in its image: no shell/)
  for (const reasonCode of ['packages', 'of-newer-version', 'constructor'])
    t.regex(textOf({ detail: 'the image package is missing', reasonCode }), /^the Python environment/)
})

test('a refusal is explained by its fields, whatever the sentence says', (t) => {
  const lineOf = (code: string, field: string, asked: string, have: string): string =>
    refusalLines({ refusals: [{ code, count: 1, example: 'reworded', mismatch: { field, asked, have } }] }, 'me').join()
  t.regex(lineOf('price', 'currency', 'USD', 'EUR'), /price is in EUR.*limit is in USD/)
  t.regex(lineOf('feature', 'features', 'sync', 'volumes'), /has no --sync/)
  t.regex(lineOf('image', 'image.arch', 'arm64', 'x64'), /linux\/amd64/)
})
