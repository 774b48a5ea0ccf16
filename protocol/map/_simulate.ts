/** Runs a whole map in virtual time, for tests and benches: workers of different speeds, some of which are lost. */
import { Checks, MAX_RESULTS_PER_PIECE } from './checks.ts'
import { Dispatcher } from './dispatcher.ts'
import { PiecePhase, Pieces } from './pieces.ts'

export interface SimulatedWorker {
  provider: string
  /** The slowdown factor of this worker. */
  slowness?: number
  joinsAtMs?: number
  diesAtMs?: number
  /** How long it takes until the requester knows that. */
  noticedMs?: number
}

export interface MapWorld {
  pieces: number
  pieceMs: (piece: number) => number
  workers: readonly SimulatedWorker[]
  /** How long a message takes, one way. */
  latencyMs?: number
  fails?: (piece: number, provider: string) => boolean
  /** Whether a provider gives a wrong result this time. */
  lies?: (piece: number, provider: string) => boolean
  /** The share of pieces that are checked, and random numbers for it. */
  check?: { share: number; random: () => number }
  /** The map is given up after this time. */
  maxMs?: number
}

export interface SimulatedMap {
  endMs: number
  phases: PiecePhase[]
  /** How often a result counted, for each piece. */
  counted: number[]
  /** How often a piece was begun. */
  runs: number
  /** How many results are wrong at the end. */
  wrong: number
  /** At which providers each piece has failed. */
  failedAt: Map<number, string[]>
}

const TICK_MS = 1_000

export function simulateMap(world: MapWorld): SimulatedMap {
  const { pieces: count, workers, latencyMs = 50, fails = () => false, maxMs = 1e9 } = world
  const pieces = new Pieces(count, MAX_RESULTS_PER_PIECE - 1)
  const dispatcher = new Dispatcher(pieces)
  const { share, random } = world.check ?? { share: 0, random: () => 1 }
  const checks = new Checks(pieces, dispatcher, share)
  /** All results of each piece. The first one counts. Each wrong one is another one. */
  const results = new Map<number, Array<{ provider: string; value: number }>>()
  const counted = Array.from({ length: count }, () => 0)
  const failedAt = new Map<number, string[]>()
  const events: Array<{ at: number; order: number; run: () => void }> = []
  const queues = workers.map((): number[] => [])
  const running: Array<number | undefined> = []
  let now = 0
  let order = 0
  let runs = 0
  const at = (atMs: number, run: () => void): void => {
    events.push({ at: atMs, order: order++, run })
  }
  const isAlive = (worker: number): boolean => now < (workers[worker]?.diesAtMs ?? Infinity)
  const begin = (worker: number): void => {
    const piece = isAlive(worker) && running[worker] === undefined ? queues[worker]?.shift() : undefined
    if (piece === undefined) return
    running[worker] = piece
    runs += 1
    const { provider = '', slowness = 1 } = workers[worker] ?? {}
    const tookMs = world.pieceMs(piece % count) * slowness
    const result = { provider, value: world.lies?.(piece % count, provider) === true ? runs : 0 }
    at(now + tookMs, () => {
      if (!isAlive(worker) || running[worker] !== piece) return
      running[worker] = undefined
      const isFine = !fails(piece, provider)
      at(now + latencyMs, () => {
        if (!dispatcher.workers.includes(String(worker))) return
        const verdict = dispatcher.answer(String(worker), piece, { isFine, tookMs }, now)
        if (verdict === 'done' && checks.isCheck(piece)) onChecked(piece, result)
        else if (verdict === 'done') {
          counted[piece] = (counted[piece] ?? 0) + 1
          results.set(piece, [result])
          checks.begin(piece, provider, random())
        }
        if (!isFine) failedAt.set(piece, [...(failedAt.get(piece) ?? []), provider])
        send()
      })
      begin(worker)
    })
  }
  const onChecked = (check: number, result: { provider: string; value: number }): void => {
    const before = results.get(checks.pieceOf(check)) ?? []
    const same = before.flatMap(({ value }, at) => (value === result.value ? [at] : []))
    before.push(result)
    for (const liar of checks.recordResult(check, result.provider, same)) {
      for (const [worker, { provider }] of workers.entries()) if (provider === liar) dispatcher.leave(String(worker))
      for (const [piece, [first]] of results) if (first?.provider === liar) checks.reopen(piece)
    }
  }
  const send = (): void => {
    if (dispatcher.isStuck) checks.forgetAll()
    for (const { worker, pieces: dropped } of dispatcher.cancelFinished())
      at(now + latencyMs, () => {
        queues[Number(worker)] = queues[Number(worker)]?.filter((piece) => !dropped.includes(piece)) ?? []
        if (dropped.includes(running[Number(worker)] ?? -1)) running[Number(worker)] = undefined
        begin(Number(worker))
      })
    for (const { worker, pieces: given } of dispatcher.assignPieces(now))
      at(now + latencyMs, () => {
        queues[Number(worker)]?.push(...given)
        begin(Number(worker))
      })
  }
  for (const [worker, { provider, joinsAtMs = 0, diesAtMs, noticedMs = 0 }] of workers.entries()) {
    at(joinsAtMs, () => {
      dispatcher.join(String(worker), provider, [], now)
      send()
    })
    if (diesAtMs !== undefined)
      at(diesAtMs + noticedMs, () => {
        dispatcher.leave(String(worker))
        send()
      })
  }
  const tick = (): void => {
    send()
    at(now + TICK_MS, tick)
  }
  at(TICK_MS, tick)
  while (pieces.total(PiecePhase.open) > 0 && now < maxMs) {
    let first = 0
    for (const [index, event] of events.entries()) {
      const best = events[first]
      if (best === undefined || event.at < best.at || (event.at === best.at && event.order < best.order)) first = index
    }
    const [next] = events.splice(first, 1)
    if (next === undefined) break
    now = next.at
    next.run()
  }
  const phases = Array.from({ length: count }, (_, piece) => pieces.phaseOf(piece))
  const wrong = [...results.values()].filter(([first]) => first?.value !== 0).length
  return { endMs: now, phases, counted, runs, wrong, failedAt }
}
