import test from 'ava'
import { hasToken } from '../../core/text/token-formats.ts'

const RANDOM = '5PVegQcFSS60CjS80C7h'

test("the digests of a wheel's RECORD are no tokens, but what stands beside them can be", (t) => {
  const lineOf = (start: string): string => `pytz/Bangkok,sha256=${start.padEnd(43, 'k')},185\n`
  for (const token of [`hf_${RANDOM}`, `sk-${RANDOM}`, `ghp_${RANDOM}`]) {
    for (const start of [`${token}-`, `Ab-${token}`]) t.false(hasToken(lineOf(start)), start)
    for (const text of [`${token} ${lineOf('')}`, lineOf('').replace('185', token), `a,sha256=${token},1`])
      t.true(hasToken(text), text)
  }
})
