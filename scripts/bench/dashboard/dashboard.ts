/** `page_…`: how soon the page in the browser is there, how large it is, and whether it stays smooth with very much to show. */
import { existsSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { brotliCompressSync } from 'node:zlib'
import { type Browser, chromium, type Page } from 'playwright-core'
import { createShownNode } from '../../../node/app/dashboard/_shown-node.ts'
import { CHROMIUM, LAUNCH, showPage } from '../../../node/app/dashboard/_shown-dashboard.ts'
import { readDashboardFiles } from '../../../node/app/dashboard/files.ts'
import { answer, apiClient } from '../../../node/app/http/client.ts'
import { socketPath } from '../../../node/app/http/socket.ts'
import { MachineUsage } from '../../../node/core/usage/machine.ts'
import { systemClock } from '../../../node/core/clock.ts'
import type { Bench } from '../bench.ts'
import { cpuMs } from '../node/idle.ts'
import { startNode, tempFolders } from '../node-process.ts'

const PAINTS = 7
const LOG_BYTES = 64 * 2 ** 20
const VIEW_MS = 4000
const WINDOWS = 4
const WINDOW_MS = 10_000
const LOOKS = 2000
/** How often a node looks at its machine. */
const LOOK_EVERY_MS = 10_000
/** Every ten minutes. */
const LOOKS_PER_SAVE = 60

const missing = (): string | undefined => (existsSync(CHROMIUM) ? undefined : `Chromium at ${CHROMIUM}`)

async function withBrowser<T>(work: (browser: Browser) => Promise<T>): Promise<T> {
  const browser = await chromium.launch(LAUNCH)
  try {
    return await work(browser)
  } finally {
    await browser.close()
  }
}

export const paintBench: Bench = {
  measurements: [
    { name: 'page_paint_over_empty_ms', unit: 'ms', goal: 100, better: 'less' },
    { name: 'page_compressed_kb', unit: 'kB', goal: 200, better: 'less' }
  ],
  missing,
  run: async () =>
    await withBrowser(async (browser) => {
      const server = createServer((_, res) => res.setHeader('content-type', 'text/html').end('<!doctype html><p>empty'))
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
      const empty = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
      const shown = await showPage(createShownNode())
      const page = await browser.newPage()
      await page.goto(await shown.newUrl())
      await page.waitForSelector('main h1')
      const address = page.url()
      const later: number[] = []
      for (let run = 0; run < PAINTS; run++) later.push(-(await paintMs(page, empty)) + (await paintMs(page, address)))
      await shown.close()
      server.close()
      const files = [...(await readDashboardFiles()).values()]
      return {
        page_paint_over_empty_ms: later,
        page_compressed_kb: [files.reduce((sum, { body }) => sum + brotliCompressSync(body).length, 0) / 1000]
      }
    })
}

/** From the start of the navigation to the first pixels. */
async function paintMs(page: Page, address: string): Promise<number> {
  await page.goto('about:blank')
  await page.goto(address)
  await page.waitForFunction(() => performance.getEntriesByType('paint').length > 0)
  return await page.evaluate(() => performance.getEntriesByType('paint')[0]?.startTime ?? Number.NaN)
}

export const smoothBench: Bench = {
  measurements: [
    { name: 'page_longest_task_ms', unit: 'ms', goal: 50, better: 'less', pick: (runs) => Math.max(...runs) }
  ],
  missing,
  run: async (report) =>
    await withBrowser(async (browser) => {
      const node = createShownNode({ jobs: 10_000, providers: 1000 })
      const line = Buffer.from('epoch 3  step 1200  loss 0.3122  a line as programs write them\n')
      node.state.log = Buffer.alloc(LOG_BYTES, line)
      const shown = await showPage(node)
      const page = await browser.newPage()
      await page.goto(await shown.newUrl())
      await page.waitForSelector('main h1')
      const longest: number[] = []
      for (const view of ['', 'jobs', 'network', 'jobs/j-0000000000000000']) {
        const taskMs = await longestTaskMs(browser, page, view)
        report(`#/${view}: ${Math.round(taskMs)} ms`)
        longest.push(taskMs)
      }
      await shown.close()
      return { page_longest_task_ms: longest }
    })
}

interface TraceEvent {
  name: string
  ph: string
  pid: number
  tid: number
  /** Time of the processor, µs. */
  tdur?: number
  args: { name?: string }
}

/**
 * The longest task of the page's main thread while it opens a view. Its time on the processor counts, which other work of this
 * machine does not change.
 */
async function longestTaskMs(browser: Browser, page: Page, view: string): Promise<number> {
  await browser.startTracing(page, { categories: ['toplevel', 'disabled-by-default-devtools.timeline'] })
  await page.evaluate((place) => {
    location.hash = `#/${place}`
  }, view)
  await sleep(VIEW_MS)
  const { traceEvents } = JSON.parse((await browser.stopTracing()).toString()) as { traceEvents: TraceEvent[] }
  const threads = traceEvents.filter(({ name, args }) => name === 'thread_name' && args.name === 'CrRendererMain')
  const isMain = ({ pid, tid }: TraceEvent): boolean => threads.some((each) => each.pid === pid && each.tid === tid)
  const tasks = traceEvents.filter((event) => event.ph === 'X' && event.name.endsWith('RunTask') && isMain(event))
  if (tasks.length === 0) throw new Error('the trace has no tasks')
  return Math.max(...tasks.map(({ tdur = 0 }) => tdur)) / 1000
}

export const costBench: Bench = {
  measurements: [
    { name: 'page_node_cpu_pct', unit: '%', goal: 2, better: 'less' },
    { name: 'usage_history_cpu_pct', unit: '%', goal: 0.1, better: 'less' }
  ],
  missing: () => (process.platform === 'linux' ? missing() : 'Linux (/proc)'),
  run: async () =>
    await withBrowser(async (browser) => {
      const { folder, remove } = tempFolders()
      const node = await startNode({ dataDir: folder('shown') })
      try {
        const pid = node.child.pid ?? 0
        const idle = await windows(pid)
        const page = await browser.newPage()
        await page.goto((await answer(apiClient(socketPath(folder('shown'))).dashboard.$post())).url)
        await page.waitForSelector('main h1')
        const open = await windows(pid)
        const before = idle.reduce((sum, each) => sum + each, 0) / idle.length
        return {
          page_node_cpu_pct: open.map((each) => each - before),
          usage_history_cpu_pct: [historyPct(folder('usage.json'))]
        }
      } finally {
        await node.stop()
        remove()
      }
    })
}

/** The part of a core that a process takes, window by window. The first one does not count. */
async function windows(pid: number): Promise<number[]> {
  const parts: number[] = []
  for (let window = 0; window <= WINDOWS; window++) {
    const startedMs = performance.now()
    const before = cpuMs(pid)
    await sleep(WINDOW_MS)
    parts.push((100 * (cpuMs(pid) - before)) / (performance.now() - startedMs))
  }
  return parts.slice(1)
}

/** With eight GPUs, over many looks at once. */
function historyPct(file: string): number {
  const usage = new MachineUsage(systemClock, file)
  const gpus = Array.from({ length: 8 }, (_, at) => {
    return {
      unit: `gpu:${at}`,
      model: 'a100',
      levels: { utilisationPct: 90, memoryMib: 1000, temperatureC: 70, powerW: 300 }
    }
  })
  const before = process.cpuUsage()
  for (let look = 0; look < LOOKS; look++) {
    // The driver is asked twice as often.
    usage.addGpus(gpus)
    usage.addGpus(gpus)
    usage.measure()
    if (look % LOOKS_PER_SAVE === 0) usage.save()
  }
  const { user, system } = process.cpuUsage(before)
  usage.close()
  return (100 * (user + system)) / 1000 / (LOOKS * LOOK_EVERY_MS)
}
