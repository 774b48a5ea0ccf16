/** A map of a million lines, each a piece, with workers of this process: the memory and the processor time that it takes. */
// The memory of a node depends on these.
import '../../../node/app/daemon/v8-settings.ts'
import { createWriteStream } from 'node:fs'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { Maps, type MapsOptions, type MapSubmission } from '../../../node/workloads/maps/maps.ts'
import { FakeNode } from '../../../node/workloads/base/_fake-node.ts'
import { type Bench, type Cleanup, runCleanup } from '../bench.ts'
import { MapState } from '../../../node/workloads/maps/state.ts'

const LINES = 1_000_000
const PROVIDERS = 10
const LINE_FEED = 0x0a
const MIB = 1024 * 1024
const RESULTS_AT_ONCE = 2_000

export const bench: Bench = {
  measurements: [
    { name: 'map_million_lines_mib', unit: 'MiB', goal: 300, better: 'less' },
    { name: 'map_line_cpu_ms', unit: 'ms', goal: 1, better: 'less' }
  ],
  run: async (report) => {
    const cleanup: Cleanup = []
    try {
      const dir = await mkdtemp(join(tmpdir(), 'swarm-bench-map-'))
      cleanup.push(async () => await rm(dir, { recursive: true, force: true }))
      const program = join(dir, 'program')
      await mkdir(program)
      await writeFile(join(program, 'main.py'), '')
      const lines = join(dir, 'lines.txt')
      await pipeline(function* () {
        for (let line = 0; line < LINES; line += 1000)
          yield Array.from({ length: 1000 }, (_, at) => `the text of line ${line + at}\n`).join('')
      }, createWriteStream(lines))
      const node = Object.assign(new FakeNode(worker), { peers: () => [], foundWrong: () => {} })
      node.room = PROVIDERS
      cleanup.push(() => node.close())
      const maps = new Maps({
        node: node as unknown as MapsOptions['node'],
        dataDir: join(dir, 'data'),
        maxArchiveBytes: () => MIB
      })
      cleanup.push(async () => await maps.close())
      const needs = { termMs: 86_400_000, nodes: 1, maxPriceMicroPerGpuHour: 0 }
      const job = { needs, command: ['cat'] } as unknown as MapSubmission['job']
      const before = process.cpuUsage()
      const places = { dir: program, from: dir, output: join(dir, 'results') }
      let view = await maps.begin({ name: 'lines', job, inputs: [lines], chunk: 1, env: {}, ...places })
      while (view.state === MapState.running) {
        view = await maps.wait('lines', view.version, AbortSignal.timeout(10_000))
        report(`${view.done} of ${view.pieces} lines`)
      }
      if (view.done !== LINES) throw new Error(`only ${view.done} lines completed: ${view.reason}`)
      const { user, system } = process.cpuUsage(before)
      return {
        map_million_lines_mib: [process.resourceUsage().maxRSS / 1024],
        map_line_cpu_ms: [(user + system) / 1000 / LINES]
      }
    } finally {
      await runCleanup(cleanup)
    }
  }
}

interface Result {
  number: number
  piece: string
  text: Buffer
}

/** Does in this process, and at once, what a worker does: here, the result of a piece is the piece. */
function worker(job: string): RequestListener {
  const longPoll = { wake: (): void => {} }
  let results: Result[] = []
  let count = 0
  const take = (body: Buffer): void => {
    for (let at = 0; at < body.length; ) {
      const end = body.indexOf(LINE_FEED, at)
      const { piece, bytes } = JSON.parse(body.toString('utf8', at, end)) as { piece: string; bytes: number }
      results.push({ number: ++count, piece, text: Buffer.from(body.subarray(end + 1, end + 1 + bytes)) })
      at = end + 1 + bytes
    }
    longPoll.wake()
  }
  const answer = async (req: IncomingMessage, res: ServerResponse): Promise<void> => {
    const url = new URL(req.url ?? '', 'http://worker')
    const body = await buffer(req)
    if (url.pathname === '/pieces') take(body)
    if (url.pathname !== '/results') return void res.end('ok')
    results = results.filter(({ number }) => number > Number(url.searchParams.get('after')))
    if (results.length === 0 && url.searchParams.get('wait') !== '0')
      await new Promise<void>((resolve) => {
        longPoll.wake = resolve
        setTimeout(resolve, 5_000).unref()
      })
    const some = results.slice(0, RESULTS_AT_ONCE)
    const state = {
      worker: job,
      waiting: [],
      running: null,
      results: some.map(({ number, piece, text }) => {
        return { number, piece, exit: 0, ms: 1, bytes: text.length, inline: text.length, files: [] }
      })
    }
    res.end(Buffer.concat([Buffer.from(`${JSON.stringify(state)}\n`), ...some.map(({ text }) => text)]))
  }
  return (req, res) => void answer(req, res)
}
