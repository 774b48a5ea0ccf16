import test from 'ava'
import { judgePaths } from './judge.ts'
import { DEFAULT_LINK_OPTIONS } from './lines.ts'

const seed = Number(process.env['SWARM_SEED'] ?? 1)

test('among 12 members 95 % of the pairs are on a path near the best one, and a dead path is left within seconds', (t) => {
  t.log(`seed ${seed}`)
  const judgement = judgePaths({ seed, forMs: 600_000, lines: { ...DEFAULT_LINK_OPTIONS, cutEveryMs: 1_800_000 } })
  t.log(judgement)
  t.is(judgement.pairs, 132)
  t.true(judgement.nearBest >= 0.95)
  t.true(judgement.relayed > 0.1 && judgement.relayed < 0.9, 'both kinds of paths are the best somewhere')
  t.true(judgement.cuts.count >= 10)
  t.true(judgement.cuts.p50Ms <= 3_000)
  t.true(judgement.cuts.p95Ms <= 5_000)
})

test('on lines that only shake, hardly any pair changes its path again', (t) => {
  t.log(`seed ${seed}`)
  const still = { ...DEFAULT_LINK_OPTIONS, changeEveryMs: Infinity, cutEveryMs: Infinity }
  const judgement = judgePaths({ seed, forMs: 600_000, lines: still })
  t.log(judgement)
  t.true(judgement.changesPerHour < 2)
  t.true(judgement.nearBest >= 0.95)
})
