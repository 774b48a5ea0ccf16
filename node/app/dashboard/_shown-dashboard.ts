/** The page of a made-up node, in a real browser: for tests of its looks, for pictures and for measurements. */
import type { DeputyView } from '../../deputies/own/schema.ts'
import type { ServiceView } from '../../workloads/serving/setup.ts'
import type { MapView } from '../../workloads/maps/setup.ts'
import type { StudyView } from '../../workloads/studies/view.ts'
import { createApi } from '../http/app.ts'
import type { ApiContext } from '../http/context.ts'
import type { NodeDouble } from '../http/_node-double.ts'
import { readDashboardFiles } from './files.ts'
import { NodeDashboard } from './dashboard.ts'
import { DamageList } from '../../workloads/base/damage.ts'
import { swarmVersion } from '../../core/installation.ts'

export const CHROMIUM = process.env['CHROMIUM'] ?? '/usr/bin/chromium'
/** Chromium cannot make its own sandbox for root. */
export const LAUNCH = { executablePath: CHROMIUM, args: ['--no-sandbox'] }

export const VIEWS = [
  '',
  'jobs',
  'jobs/j-0000000000000000',
  'jobs/j-0000000000000003',
  'queue',
  'run',
  'studies',
  'data',
  'services',
  'machines',
  'machines/tower',
  'network'
]

const SERVICE: ServiceView = {
  name: 'qwen3-8b',
  state: 'ready',
  note: '',
  url: 'http://127.0.0.1:4180/qwen3-8b',
  models: ['qwen3-8b'],
  wanted: 2,
  generation: 1,
  openedAt: 1,
  version: 1,
  replicas: [
    {
      job: 'j-0000000000000000',
      state: 'ready',
      generation: 1,
      providers: ['amber-newt'],
      outstanding: 2,
      answered: 8140
    },
    {
      job: 'j-0000000000000001',
      state: 'loading',
      generation: 1,
      providers: ['calm-otter'],
      outstanding: 0,
      answered: 0,
      doing: 'fetching model: 26 % of 8.0 GB',
      sinceAt: 1
    }
  ],
  figures: [
    {
      model: 'qwen3-8b',
      requests: 8142,
      running: 2,
      waiting: 0,
      promptTokens: 912_000,
      completionTokens: 2_310_400,
      firstTokenMs: 84,
      tokensPerSecond: 61,
      durationMs: 3100
    }
  ]
}

const MAP: MapView = {
  name: 'thumbnails',
  state: 'running',
  reason: '',
  note: '',
  pieces: 1200,
  done: 744,
  failed: 9,
  output: '/tmp',
  openedAt: 1,
  leftMs: 1_450_000,
  spentMicro: 1,
  failures: [{ piece: 7, input: 'scans/0007.tif', reason: 'not a TIFF file' }],
  workers: [{ job: 'j-0000000000000000', provider: 'amber-newt', state: 'running', done: 412 }],
  version: 1
} as MapView

function study(): StudyView {
  const trials = Array.from({ length: 12 }, (_, number) => {
    const rate = 10 ** (-4 + (number % 6) / 2)
    const reports = Array.from({ length: 20 }, (_, at) => ({
      step: at * 10,
      value: 0.2 + Math.abs(Math.log10(rate) + 2.6) * 0.2 + 2 * Math.exp(-at / 4)
    }))
    const value = reports.at(-1)?.value
    const about = {
      number,
      params: { rate, depth: 2 + (number % 4) },
      phase: 'completed' as const,
      providers: ['amber-newt']
    }
    return {
      ...about,
      step: 190,
      value,
      reports,
      rungs: [],
      losses: 0,
      redone: 0,
      startedAt: 1,
      endedAt: 2,
      reason: ''
    } as unknown as StudyView['trials'][number]
  })
  return {
    name: 'digits',
    state: 'running',
    reason: '',
    note: '',
    metric: 'loss',
    mode: 'min',
    searcher: 'random',
    seed: 1,
    wanted: 24,
    slots: 4,
    output: '/tmp',
    openedAt: 1,
    trials,
    best: 3,
    steps: 1,
    version: 1
  }
}

/** Made once for all pages. */
let files: ReturnType<typeof readDashboardFiles> | undefined

/** Returns an address that works once, and what closes the page. */
export async function showPage(
  node: NodeDouble,
  isEmpty = false,
  deputy?: DeputyView
): Promise<{ newUrl: () => Promise<string>; close: () => Promise<void> }> {
  const absent = undefined as never
  const damage = new DamageList()
  const services = {
    damage,
    list: async () =>
      isEmpty
        ? { address: '', key: '', services: [], joined: [] }
        : { address: 'http://127.0.0.1:4180/v1', key: 'sk-swarm-3mJr7AoUXx2Wqd', services: [SERVICE], joined: [] },
    view: async () => SERVICE
  }
  const page: NodeDashboard = new NodeDashboard(
    async (request) => await api.fetch(request),
    async () => await (files ??= readDashboardFiles())
  )
  const context: ApiContext = {
    node,
    page,
    dashboards: absent,
    notebooks: absent,
    explain: absent,
    uploads: absent,
    deputyHost: {} as ApiContext['deputyHost'],
    deputy: { view: async () => deputy } as unknown as ApiContext['deputy'],
    maps: { damage, list: async () => (isEmpty ? [] : [MAP]) } as unknown as ApiContext['maps'],
    steps: { damage } as unknown as ApiContext['steps'],
    settings: [],
    shutdown: async () => {},
    studies: { damage, list: async () => (isEmpty ? [] : [study()]) } as unknown as ApiContext['studies'],
    services: services as unknown as ApiContext['services'],
    onFault: (error) => console.error(error)
  }
  const api = createApi(context, swarmVersion())
  return { newUrl: async () => await page.open(), close: async () => await page.close() }
}
