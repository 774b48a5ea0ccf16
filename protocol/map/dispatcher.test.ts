import test from 'ava'
import fc from 'fast-check'
import { type MapWorld, simulateMap } from './_simulate.ts'
import { Dispatcher } from './dispatcher.ts'
import { PiecePhase, Pieces } from './pieces.ts'

const worker = fc.record(
  {
    provider: fc.constantFrom('a', 'b', 'c', 'd'),
    slowness: fc.double({ min: 0.5, max: 10, noNaN: true }),
    joinsAtMs: fc.nat(5_000),
    diesAtMs: fc.integer({ min: 5_001, max: 60_000 })
  },
  { requiredKeys: ['provider'] }
)

test('whoever is slow or lost, each piece is done once, and one that always fails is set aside after two tries', (t) => {
  const property = fc.property(
    fc.array(worker, { maxLength: 8 }),
    fc.array(fc.record({ ms: fc.integer({ min: 1, max: 20_000 }), isBad: fc.boolean() }), {
      minLength: 1,
      maxLength: 60
    }),
    (others, pieces) => {
      const { phases, counted, failedAt } = simulateMap({
        pieces: pieces.length,
        pieceMs: (piece) => pieces[piece]?.ms ?? 1,
        // One stays, so the map can end.
        workers: [{ provider: 'home' }, ...others],
        fails: (piece) => pieces[piece]?.isBad === true,
        maxMs: 1e8
      })
      for (const [piece, { isBad }] of pieces.entries()) {
        if (!isBad && phases[piece] !== PiecePhase.done) return false
        if (isBad && phases[piece] !== PiecePhase.aside) return false
        if (counted[piece] !== (isBad ? 0 : 1) || (failedAt.get(piece)?.length ?? 0) > 3) return false
      }
      return true
    }
  )
  t.notThrows(() => fc.assert(property, { numRuns: 200 }))
})

test('a piece that fails at one provider is tried at another one, and counts there', (t) => {
  const { phases, failedAt } = simulateMap({
    pieces: 20,
    pieceMs: () => 500,
    workers: [{ provider: 'broken' }, { provider: 'fine' }],
    fails: (_, provider) => provider === 'broken'
  })
  t.true(phases.every((phase) => phase === PiecePhase.done))
  t.true([...failedAt.values()].every((providers) => providers.length === 1))
})

test('with three of ten providers lost and one ten times slower, the rest needs little longer than by itself', (t) => {
  const world = (workers: MapWorld['workers']): MapWorld => ({ pieces: 2_000, pieceMs: () => 1_000, workers })
  const rest = Array.from({ length: 6 }, (_, at) => ({ provider: `p${at}` }))
  const lost = [20_000, 40_000, 60_000].map((diesAtMs, at) => ({ provider: `lost${at}`, diesAtMs }))
  const alone = simulateMap(world(rest))
  const all = simulateMap(world([...rest, ...lost, { provider: 'slow', slowness: 10 }]))
  t.true(all.endMs <= alone.endMs, `${all.endMs} ms with those that were lost, ${alone.endMs} ms without`)
  t.deepEqual(new Set(all.counted), new Set([1]))
})

test('the last pieces of a slow provider are started a second time, and the first answer counts', (t) => {
  const { endMs, counted, runs } = simulateMap({
    pieces: 40,
    pieceMs: () => 1_000,
    workers: [{ provider: 'a' }, { provider: 'b' }, { provider: 'stuck', slowness: 1_000 }]
  })
  t.true(endMs < 30_000, `${endMs} ms`)
  t.deepEqual(new Set(counted), new Set([1]))
  t.true(runs <= 43, `${runs} runs`)
})

test('a piece that takes the memory of two providers is set aside, and one that only loses them is not', (t) => {
  const dispatcher = new Dispatcher(new Pieces(1))
  const lose = (id: string, isFault: boolean): number | undefined => {
    dispatcher.join(id, id, [], 0)
    t.deepEqual(dispatcher.assignPieces(0), [{ worker: id, pieces: [0] }])
    return dispatcher.leave(id, isFault)
  }
  for (const id of ['a', 'b', 'c', 'd']) t.is(lose(id, false), undefined)
  t.is(lose('e', true), undefined)
  t.is(lose('f', true), 0)
})

test('after a restart, a piece that a worker has is not given to another one', (t) => {
  const dispatcher = new Dispatcher(new Pieces(3))
  dispatcher.join('a', 'a', [0, 1], 0)
  dispatcher.join('b', 'b', [], 0)
  t.deepEqual(dispatcher.assignPieces(0), [{ worker: 'b', pieces: [2] }])
})

test('answers count only for pieces that the worker was given, so nobody confirms its own results', (t) => {
  const pieces = new Pieces(3, 1)
  const dispatcher = new Dispatcher(pieces)
  dispatcher.join('a', 'a', [0], 0)
  dispatcher.join('b', 'b', [1, 1], 0)
  const answer = (worker: string, piece: number) => dispatcher.answer(worker, piece, { isFine: true, tookMs: 1 }, 0)
  t.is(answer('a', 0), 'done')
  dispatcher.check(3, ['a'])
  for (const piece of [0, 1, 2, 3]) t.is(answer('a', piece), 'late')
  t.is(pieces.phaseOf(3), PiecePhase.open)
  t.is(answer('b', 1), 'done')
  t.is(answer('gone', 2), 'late')
})

test('a paused worker finishes only its long piece, and the next one moves without costing a try', (t) => {
  const dispatcher = new Dispatcher(new Pieces(20))
  dispatcher.join('a', 'anna', [0, 1], 0)
  dispatcher.takeBack('a', [1, 1, 7])
  dispatcher.join('b', 'ben', [], 60_000)
  t.deepEqual(dispatcher.assignPieces(60_000, ['a']), [{ worker: 'b', pieces: [1, 2] }])
  t.deepEqual([dispatcher.has('a'), dispatcher.triesOf(1)], [[0], 0])
})
