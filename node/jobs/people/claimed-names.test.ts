import test from 'ava'
import { claimAdvice, claimantsOf, type ClaimedName } from './claimed-names.ts'

const CLAIMS: ClaimedName[] = [
  ['P-AAAAAAAA', 'Dan'],
  ['P-AAAAAAAA', 'dan'],
  ['P-BBBBBBBB', 'eve'],
  ['P-CCCCCCCC', 'eve'],
  ['P-DDDDDDDD', '']
]

const CASES: Array<[text: string, expected: RegExp]> = [
  ['dan', /^one machine .* swarm ban P-AAAAAAAA$/],
  ['eve', /^2 machines .* swarm ban P-BBBBBBBB, or run: swarm ban P-CCCCCCCC$/],
  ['…DDDDDDDD', /swarm ban P-DDDDDDDD$/],
  ['"eve" (unverified, …CCCCCCCC)', /^one machine .* P-CCCCCCCC$/],
  ['DD', /^none$/],
  ['', /^none$/]
]

for (const [text, expected] of CASES)
  test(`the advice for '${text}'`, (t) => {
    t.regex(claimAdvice(claimantsOf(text, CLAIMS), 'run: swarm ban') ?? 'none', expected)
  })
