/**
 * Dashboard benchmarks: time to first paint, bundle size, responsiveness with large amounts of data, and the node's CPU
 * overhead.
 */
import { existsSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { brotliCompressSync } from 'node:zlib'
import { type Browser, chromium, type Page } from 'playwright-core'
import { createShownNode } from '../../../node/app/dashboard/_shown-node.ts'
import { CHROMIUM, LAUNCH, showPage } from '../../../node/app/dashboard/_shown-dashboard.ts'
import { readDashboardFiles } from '../../../node/app/dashboard/files.ts'
import { responseJson, apiClient } from '../../../node/app/http/client.ts'
import { socketPath } from '../../../node/app/http/socket.ts'
import { MachineUsage } from '../../../node/core/usage/machine.ts'
import { systemClock } from '../../../node/core/clock.ts'
import type { Bench } from '../bench.ts'
import { cpuMs } from '../node/idle.ts'
import { startNode, tempFolders } from '../node-process.ts'

const PAINT_RUNS = 7
const LOG_BYTES = 64 * 2 ** 20
const VIEW_MS = 4000
const WINDOWS = 4
const WINDOW_MS = 10_000
const SAMPLES = 2000
/** How often a node samples its machine's resource usage. */
const SAMPLE_INTERVAL_MS = 10_000
/** Every ten minutes. */
const SAMPLES_PER_SAVE = 60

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
      const emptyPageUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
      const dashboardServer = await showPage(createShownNode())
      const page = await browser.newPage()
      await page.goto(await dashboardServer.newUrl())
      await page.waitForSelector('main h1')
      const address = page.url()
      const paintDelaysMs: number[] = []
      for (let run = 0; run < PAINT_RUNS; run++)
        paintDelaysMs.push(-(await paintMs(page, emptyPageUrl)) + (await paintMs(page, address)))
      await dashboardServer.close()
      server.close()
      const files = [...(await readDashboardFiles()).values()]
      return {
        page_paint_over_empty_ms: paintDelaysMs,
        page_compressed_kb: [files.reduce((sum, { body }) => sum + brotliCompressSync(body).length, 0) / 1000]
      }
    })
}

/** The time from the start of navigation to first paint. */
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
      const dashboardServer = await showPage(node)
      const page = await browser.newPage()
      await page.goto(await dashboardServer.newUrl())
      await page.waitForSelector('main h1')
      const longest: number[] = []
      for (const view of ['', 'jobs', 'network', 'jobs/j-0000000000000000']) {
        const taskMs = await longestTaskMs(browser, page, view)
        report(`#/${view}: ${Math.round(taskMs)} ms`)
        longest.push(taskMs)
      }
      await dashboardServer.close()
      return { page_longest_task_ms: longest }
    })
}

interface TraceEvent {
  name: string
  ph: string
  pid: number
  tid: number
  /** Thread CPU time, in µs. */
  tdur?: number
  args: { name?: string }
}

/**
 * The longest task on the page's main thread while it opens a view. It is measured in CPU time, which other load on
 * this machine does not affect.
 */
async function longestTaskMs(browser: Browser, page: Page, view: string): Promise<number> {
  await browser.startTracing(page, { categories: ['toplevel', 'disabled-by-default-devtools.timeline'] })
  await page.evaluate((route) => {
    location.hash = `#/${route}`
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
        const idleCpuPcts = await cpuPctPerWindow(pid)
        const page = await browser.newPage()
        await page.goto((await responseJson(apiClient(socketPath(folder('shown'))).dashboard.$post())).url)
        await page.waitForSelector('main h1')
        const dashboardOpenCpuPcts = await cpuPctPerWindow(pid)
        const idleMean = idleCpuPcts.reduce((sum, each) => sum + each, 0) / idleCpuPcts.length
        return {
          page_node_cpu_pct: dashboardOpenCpuPcts.map((each) => each - idleMean),
          usage_history_cpu_pct: [usageHistoryCpuPct(folder('usage.json'))]
        }
      } finally {
        await node.stop()
        remove()
      }
    })
}

/** A process's CPU usage in percent of one core, for each time window. The first window is discarded. */
async function cpuPctPerWindow(pid: number): Promise<number[]> {
  const percentages: number[] = []
  for (let window = 0; window <= WINDOWS; window++) {
    const startedMs = performance.now()
    const startCpuMs = cpuMs(pid)
    await sleep(WINDOW_MS)
    percentages.push((100 * (cpuMs(pid) - startCpuMs)) / (performance.now() - startedMs))
  }
  return percentages.slice(1)
}

/**
 * The CPU cost of recording usage history for eight GPUs, in percent of one core. The samples are taken back to back.
 */
function usageHistoryCpuPct(file: string): number {
  const usage = new MachineUsage(systemClock, file)
  const gpus = Array.from({ length: 8 }, (_, at) => {
    return {
      unit: `gpu:${at}`,
      model: 'a100',
      levels: { utilisationPct: 90, memoryMib: 1000, temperatureC: 70, powerW: 300 }
    }
  })
  const startUsage = process.cpuUsage()
  for (let sample = 0; sample < SAMPLES; sample++) {
    // The GPU driver is polled twice per sample.
    usage.addGpus(gpus)
    usage.addGpus(gpus)
    usage.measure()
    if (sample % SAMPLES_PER_SAVE === 0) usage.save()
  }
  const { user, system } = process.cpuUsage(startUsage)
  usage.close()
  return (100 * (user + system)) / 1000 / (SAMPLES * SAMPLE_INTERVAL_MS)
}
