import test from 'ava'
import { createRng } from '../rng.ts'
import { simulateMap } from './_simulate.ts'

/** Ten providers with 1,000 pieces each. Some give a wrong result for one piece of five. */
function checked(seed: number, liars: number, share: number) {
  const rng = createRng(seed)
  const workers = Array.from({ length: 10 }, (_, at) => ({ provider: `${at < liars ? 'bad' : 'good'}-${at}` }))
  const lies = (_: number, provider: string): boolean => provider.startsWith('bad') && rng.uint32() / 2 ** 32 < 0.2
  const pieces = 10_000
  const { wrong, runs, phases } = simulateMap({
    pieces,
    workers,
    lies,
    pieceMs: () => 100,
    check: { share, random: () => rng.uint32() / 2 ** 32 }
  })
  return { wrong: wrong / pieces, extra: runs / pieces - 1, phases }
}

test('with 30 % of providers wrong in one piece of five, less than one result in a thousand is wrong, for 15 % more work', (t) => {
  for (const seed of [1, 2, 3]) {
    const { wrong, extra, phases } = checked(seed, 3, 0.05)
    t.log(`seed ${seed}: ${(100 * wrong).toFixed(3)} % wrong, ${(100 * extra).toFixed(1)} % more work`)
    t.true(wrong < 0.001 && extra <= 0.15, `seed ${seed}: ${wrong} wrong, ${extra} more work`)
    t.is(phases.filter((phase) => phase !== 1).length, 0)
  }
})

test('among honest providers, checks cost what was asked for', (t) => {
  const { wrong, extra } = checked(4, 0, 0.05)
  t.is(wrong, 0)
  t.true(extra > 0.02 && extra < 0.07, String(extra))
})
