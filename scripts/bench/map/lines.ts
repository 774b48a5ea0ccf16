/**
 * Measures the memory and CPU time of a map over a million lines, with one line per piece and in-process fake workers.
 */
// Apply the V8 settings of a real node, which affect memory use.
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
const MAX_RESULTS_PER_RESPONSE = 2_000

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
      // A fake node. Its `room` is the number of jobs that can run at once.
      const node = Object.assign(new FakeNode(fakeWorker), { peers: () => [], foundWrong: () => {} })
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
      const startUsage = process.cpuUsage()
      const directories = { dir: program, from: dir, output: join(dir, 'results') }
      let view = await maps.begin({ name: 'lines', job, inputs: [lines], chunk: 1, env: {}, ...directories })
      while (view.state === MapState.running) {
        view = await maps.wait('lines', view.version, AbortSignal.timeout(10_000))
        report(`${view.done} of ${view.pieces} lines`)
      }
      if (view.done !== LINES) throw new Error(`only ${view.done} lines completed: ${view.reason}`)
      const { user, system } = process.cpuUsage(startUsage)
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

/** An in-process fake worker that completes each piece immediately, and returns the piece's text as its result. */
function fakeWorker(job: string): RequestListener {
  const longPoll = { wake: (): void => {} }
  let results: Result[] = []
  let count = 0
  const acceptPieces = (body: Buffer): void => {
    for (let at = 0; at < body.length; ) {
      const end = body.indexOf(LINE_FEED, at)
      const { piece, bytes } = JSON.parse(body.toString('utf8', at, end)) as { piece: string; bytes: number }
      results.push({ number: ++count, piece, text: Buffer.from(body.subarray(end + 1, end + 1 + bytes)) })
      at = end + 1 + bytes
    }
    longPoll.wake()
  }
  const handleRequest = async (req: IncomingMessage, res: ServerResponse): Promise<void> => {
    const url = new URL(req.url ?? '', 'http://worker')
    const body = await buffer(req)
    if (url.pathname === '/pieces') acceptPieces(body)
    if (url.pathname !== '/results') return void res.end('ok')
    results = results.filter(({ number }) => number > Number(url.searchParams.get('after')))
    if (results.length === 0 && url.searchParams.get('wait') !== '0')
      await new Promise<void>((resolve) => {
        longPoll.wake = resolve
        setTimeout(resolve, 5_000).unref()
      })
    const batch = results.slice(0, MAX_RESULTS_PER_RESPONSE)
    const state = {
      worker: job,
      waiting: [],
      running: null,
      results: batch.map(({ number, piece, text }) => {
        return { number, piece, exit: 0, ms: 1, bytes: text.length, inline: text.length, files: [] }
      })
    }
    res.end(Buffer.concat([Buffer.from(`${JSON.stringify(state)}\n`), ...batch.map(({ text }) => text)]))
  }
  return (req, res) => void handleRequest(req, res)
}
