/** A node with much to see, for pictures of the page and tests of its looks. What peers say is as hostile as it can be. */
import { stepTimesOf } from '../../core/usage/_step-times.ts'
import type { UsageMeter, UsageSeries } from '../../core/usage/view.ts'
import type { LeaseView } from '../../jobs/node.ts'
import type { Earnings } from '../../jobs/bills/earnings.ts'
import type { JobView, ReceiptView } from '../../jobs/job.ts'
import type { Report } from '../../jobs/history/reports.ts'
import { createNodeDouble, type NodeDouble } from '../http/_node-double.ts'
import { jobOf, OTHER, SELF, statusOf } from '../http/_samples.ts'
import { shownMachines } from './_shown-machines.ts'
import { shownQueue } from './_shown-queue.ts'
import { DELETION_STATES } from '../../jobs/audit/schema.ts'
import { swarmVersion } from '../../core/installation.ts'

const HOUR_MS = 3_600_000
const POINTS = 230
const EVERY_MS = 320_000

/** Runs and closes tags where a page takes text for markup. */
export const HOSTILE = `"><img src=x onerror="document.title='taken'"><script>document.title='taken'</script>`

/** A level between two bounds that changes as a working day does. */
function curve(low: number, high: number, seed: number): number[] {
  return Array.from({ length: POINTS }, (_, at) => {
    const isBusy = Math.sin(at / 23 + seed) > -0.35
    const ripple = Math.abs(Math.sin(at * 12.9898 + seed) * 43_758.5453) % 1
    return Math.round(isBusy ? high - ripple * (high - low) * 0.12 : low + ripple * (high - low) * 0.05)
  })
}

function meter(unit: string, model: string, memoryTotalMib: number, seed: number): UsageMeter {
  const isGpu = unit !== 'cpu'
  const series: UsageSeries = {
    startAt: Date.now() - POINTS * EVERY_MS,
    everyMs: EVERY_MS,
    utilisationPct: curve(1, isGpu ? 98 : 46, seed),
    memoryMib: curve(memoryTotalMib * 0.04, memoryTotalMib * (isGpu ? 0.83 : 0.4), seed),
    ...(isGpu ? { temperatureC: curve(38, 72, seed), powerW: curve(24, 412, seed) } : {})
  }
  const now = Object.fromEntries(
    (['utilisationPct', 'memoryMib', 'temperatureC', 'powerW'] as const).flatMap((level) => {
      const last = series[level]?.at(-1)
      return typeof last === 'number' ? [[level, last]] : []
    })
  )
  return { unit, model, memoryTotalMib, now, mean: now, peak: now, series }
}

const gpu = (at: number) => ({
  unit: `GPU-${at}`,
  model: 'rtx4090',
  vramMib: 24_564,
  memoryGb: 24,
  claimed: false,
  cpus: 8,
  memoryMib: 32_768
})

function lease(change: Partial<LeaseView>): LeaseView {
  const about = { job: 'j-00112233445566aa', attempt: 1, epoch: 1, priceMicroPerGpuHour: 250_000 }
  return { ...about, requester: OTHER, phase: 'started', units: [gpu(0)], name: 'finetune-llama', ...change }
}

const EARNINGS: Earnings = {
  months: [
    { month: '2026-11', providedMs: 40 * HOUR_MS, usedMs: 3 * HOUR_MS, money: [] },
    {
      month: '2026-12',
      providedMs: 96 * HOUR_MS,
      usedMs: 12 * HOUR_MS,
      money: [
        {
          currency: 'USD',
          earnedMicro: 31_200_000,
          spentMicro: 1_800_000,
          receivableMicro: 12_000_000,
          payableMicro: 1_800_000,
          claimedMicro: 18_400_000
        }
      ]
    }
  ],
  unpaid: [
    {
      month: '2026-12',
      name: 'anna',
      peers: [],
      totals: [{ currency: 'USD', providedMicro: 12_000_000, usedMicro: 1_800_000, netMicro: 10_200_000 }]
    }
  ],
  hasTestTokens: false
}

function receiptsOf(days: number): ReceiptView[] {
  const today = new Date().setHours(12, 0, 0, 0)
  return Array.from({ length: days }, (_, ago) =>
    (['provider', 'requester'] as const).map((role, side) => {
      const unitMs = Math.round((1 + Math.abs(Math.sin(ago * 2.1 + side)) * (side === 0 ? 19 : 7)) * HOUR_MS)
      const amountMicro = Math.round((unitMs / HOUR_MS) * 250_000)
      return { role, unitMs, amountMicro, endedAt: today - ago * 24 * HOUR_MS } as unknown as ReceiptView
    })
  ).flat()
}

/** How much there is to see. */
export interface Shown {
  /** What peers call their jobs and machines. */
  theirText?: string
  jobs?: number
  providers?: number
}

export function createShownNode({ theirText, jobs = 24, providers = 9 }: Shown = {}): NodeDouble {
  const node = createNodeDouble()
  const status = statusOf({ name: 'attic', network: 'swarm', connectedPeers: 31 })
  const leases = [
    lease({ friend: 'anna', usage: [meter('GPU-0', 'rtx4090', 24_564, -1.5)] }),
    lease({
      job: 'j-00112233445566ab',
      name: theirText ?? 'protein-folding',
      units: [gpu(1)],
      usage: [meter('GPU-1', 'rtx4090', 24_564, -2.4)]
    })
  ]
  const settings = { ...status.provider.settings, name: 'attic', units: [gpu(0), gpu(1)] }
  node.state.status = { ...status, provider: { ...status.provider, settings, leases, hours: '22-8' } }
  node.state.usage = [
    meter('GPU-0', 'rtx4090', 24_564, -1.5),
    meter('GPU-1', 'rtx4090', 24_564, -2.4),
    meter('cpu', 'cpu', 65_536, -1)
  ]
  node.state.receipts = receiptsOf(new Date().getDate())
  node.machines.list = async () => shownMachines(theirText)
  node.machines.queue = async () => shownQueue(theirText)
  node.bills.earnings = async () => EARNINGS
  node.state.people = {
    friends: [
      { name: 'anna', machines: [{ peer: OTHER, addrs: [] }], sinceAt: 1 },
      {
        name: 'the-lab',
        machines: [
          { peer: SELF, addrs: [] },
          { peer: OTHER, addrs: [] }
        ],
        sinceAt: 1
      }
    ],
    bans: [{ name: 'miner', peers: [OTHER], sinceAt: 1 }],
    invitations: [{ name: 'omar', createdAt: 1, expiresAt: Date.now() + 100 * HOUR_MS }]
  }
  node.state.earlier = {
    job: '',
    flags: { note: theirText ?? 'a lower learning rate' },
    command: [],
    variables: [],
    archive: ''
  }
  node.state.found = foundOf(providers, theirText)
  node.state.peers = node.state.found.providers.map(({ peer }, at) => ({
    peer,
    connected: at % 4 !== 3,
    addrs: [at % 3 === 1 ? '/ip4/203.0.113.5/tcp/4101/p2p/X/p2p-circuit' : '/ip4/203.0.113.5/tcp/4101'],
    rttMs: 8 + at * 7
  }))
  addJobs(node, jobs, theirText)
  node.audit.names = async () => ['corpus', 'patients']
  node.audit.where = async (dataset) => ({
    name: dataset,
    sinceAt: Date.now(),
    holders: DELETION_STATES.map((deletion, at) => ({
      peer: `12D3KooWHolder${at}`,
      name: theirText ?? 'anna',
      region: 'eu',
      attempts: [1],
      fromAt: Date.now(),
      job: `j-000000000000000${at}`,
      jobName: 'train',
      isFromHistory: false,
      deletion,
      reason: 'no answer yet',
      relation: 'stranger',
      role: 'member'
    }))
  })
  return node
}

const KINDS = [
  { model: 'a100', memoryGb: 80 },
  { model: 'rtx4090', memoryGb: 24 },
  { model: 'h100', memoryGb: 80 },
  { model: 'rtx3090', memoryGb: 24 }
]
const NAMES = [
  'amber-newt',
  'calm-otter',
  'navy-finch',
  'kelp-puffin',
  'rust-heron',
  'mint-lynx',
  'plum-viper',
  'teal-crane'
]

function foundOf(count: number, theirText: string | undefined): NodeDouble['state']['found'] {
  const versions = { swarm: swarmVersion(), ray: '2.60.0', python: '3.11', arch: 'x64' }
  const providers = Array.from({ length: count }, (_, at) => {
    const units = Array.from({ length: 1 + (at % 4) }, (_, unit) => ({ ...gpu(unit), ...KINDS[at % KINDS.length] }))
    const known = at === 1 ? theirText : undefined
    const name = known ?? `${NAMES[at % NAMES.length]}${at < NAMES.length ? '' : `-${at}`}`
    const advert = {
      type: 'resourceAdvert' as const,
      seq: 1,
      name,
      region: at % 2 === 0 ? 'eu' : 'us-west',
      units,
      versions,
      freeUnits: (at * 3) % (units.length + 1),
      diskMib: 1,
      priceMicroPerGpuHour: (at % 5) * 150_000,
      addrs: [],
      ttlMs: 1,
      notes: {}
    }
    const seen = at % 3 === 0 ? { known: { jobs: at + 2, lost: at % 2, unitMs: (at + 1) * 9 * HOUR_MS } } : {}
    return {
      peer: `${OTHER.slice(0, -4)}${String(at).padStart(4, '0')}`,
      advert,
      issuedAt: Date.now(),
      self: at === 0,
      ...seen
    }
  })
  return { providers, seen: count, matched: count, unfit: [], failed: [] }
}

/** The first job runs, and the fourth found no provider. */
function addJobs(node: NodeDouble, count: number, theirText: string | undefined): void {
  const nowAt = Date.now()
  const members = NAMES.slice(0, 2).map((name, at) => ({
    peer: `${OTHER}${at}`,
    name: at === 0 ? (theirText ?? name) : name,
    index: at + 1,
    region: 'eu',
    roles: [at === 0 ? ('head' as const) : ('driver' as const)],
    units: [gpu(at)],
    priceMicroPerGpuHour: 1,
    epoch: 1
  }))
  const end = { exitCode: 0, signal: '', peer: '', detail: '', lastLines: [] }
  for (let at = count - 1; at >= 0; at--) {
    const submittedAt = nowAt - 1_300_000 - at * 7_500_000
    const took = { submittedAt, startedAt: submittedAt + 4100, endedAt: submittedAt + 2_400_000 + at * 60_000 }
    const job = `j-${at.toString(16).padStart(16, '0')}`
    const nobody = { seen: 9, matched: 4, asked: 4, answered: 3, bids: 0 }
    const refusals = [
      { code: 'busy', count: 2, example: '' },
      { code: 'price', count: 1, example: '0.9 credits an hour' }
    ]
    const changes =
      at === 0
        ? { phase: 'running' as const, submittedAt, startedAt: took.startedAt, members }
        : at === 3
          ? {
              phase: 'ended' as const,
              submittedAt,
              endedAt: submittedAt + 9000,
              outcome: { ...end, cause: 'no-provider' as const }
            }
          : {
              phase: 'ended' as const,
              ...took,
              members,
              outcome: { ...end, cause: at % 5 === 4 ? ('failed' as const) : ('succeeded' as const) }
            }
    const funnel =
      at === 3 ? { ...nobody, refusals } : { seen: 9, matched: 5, asked: 5, answered: 5, bids: 4, refusals: [] }
    node.state.jobs.set(
      job,
      jobOf({ job, name: at % 3 === 2 ? 'evaluate' : 'train-vit', nodes: 2, funnel, ...changes })
    )
  }
  addStory(node, nowAt - 1_300_000, members)
}

/** What happened to the first job, and what it said. */
function addStory(node: NodeDouble, submittedAt: number, members: JobView['members']): void {
  const peers = members.map(({ peer }) => peer)
  const add = (event: string, ms: number, more: object = {}): void =>
    void node.state.events.push({ event, t: submittedAt + ms, mono: ms, node: SELF, attempt: 1, ...more })
  add('job:offered', 20)
  add('job:planned', 900, { plan: [1, 2, 3, 4] })
  add('job:leased', 1400, { peers })
  add('job:started', 4100, { peers })
  for (let step = 0; step < 300; step++) {
    const ripple = Math.abs(Math.sin(step * 12.9898) * 43_758.5453) % 1
    const metrics = {
      loss: 0.21 + 2.1 * Math.exp(-step / 60) + ripple * 0.12,
      accuracy: 0.91 - 0.8 * Math.exp(-step / 80) - ripple * 0.03
    }
    add('job:progress', 5000 + step * 4200, { peer: peers[0], step: step * 20, metrics })
  }
  const { story } = node
  const usage = peers.map((peer, at) => ({ peer, meters: [], stepTimes: stepTimesOf(500 + at * 400, 3400 - at * 400) }))
  node.story = async (job) => ({ ...(await story(job)), usage })
  node.state.spans = [
    { step: 'bids', node: 'attic', startMs: 20, ms: 880 },
    { step: 'leases', node: 'attic', startMs: 900, ms: 500 },
    { step: 'sandbox', node: members[0]?.name ?? '', startMs: 1400, ms: 2700 }
  ]
  const last = node.state.events.at(-1) as unknown as Report
  node.change({ progress: { ...last, at: submittedAt } }, 'j-0000000000000000')
  const lines = Array.from(
    { length: 400 },
    (_, at) => `epoch ${Math.floor(at / 40)}  step ${at * 20}  loss ${(2.3 / (1 + at / 60)).toFixed(4)}`
  )
  node.state.log = Buffer.from(`${lines.join('\n')}\n`)
}
