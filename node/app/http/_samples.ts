/** Sample data for tests of the API and the command line. */
import type { JobView } from '../../jobs/job.ts'
import type { NodeStatus } from '../../jobs/node.ts'
import { swarmVersion } from '../../core/installation.ts'

export const SELF = '12D3KooWRm8J3iL796zPFi2EtGGtUJn58AG67gcRGJWBc3hzBpcX'
export const OTHER = '12D3KooWAbYjd3DVvyvTpvbFUtG7UJmTNn4wnHYY2XvvzcPFkxYu'
export const JOB = 'j-00112233445566aa'

export const GPU = {
  unit: 'claimed:0',
  model: 'a100',
  vramMib: 81_920,
  memoryGb: 80,
  claimed: true,
  cpus: 8,
  memoryMib: 32_768
}

export function statusOf(change: Partial<NodeStatus> = {}): NodeStatus {
  const settings = {
    offering: true,
    units: [GPU],
    region: 'eu',
    name: 'alice',
    priceMicroPerGpuHour: 250_000,
    allow: [],
    maxTermMs: 1,
    maxArchiveBytes: 2 ** 20,
    diskMib: 1,
    versions: { swarm: swarmVersion(), ray: '2.60.0', python: '3.11', arch: 'x64' },
    addrs: [],
    runtimeMissing: '',
    notes: {}
  }
  return {
    peer: SELF,
    name: 'alice',
    network: 'test',
    version: swarmVersion(),
    pid: process.pid,
    dataDir: '/tmp/x',
    // Commands wait a little for a node that has just started to meet others. This one is older.
    startedAt: Date.now() - 60_000,
    addrs: [`/ip4/127.0.0.1/tcp/4101/p2p/${SELF}`],
    joinLine: `SWARM_BOOTSTRAP=/ip4/127.0.0.1/tcp/4101/p2p/${SELF} npm start`,
    reachability: { reachable: 'yes', evidence: ['bob dialled /ip4/127.0.0.1/tcp/4101'] },
    reach: { kind: 'public', text: 'at a public address', udp: 'open', isPublic: true, relays: [] },
    joinAddresses: [`/ip4/127.0.0.1/tcp/4101/p2p/${SELF}`],
    joinFailures: [],
    joining: {},
    connectedPeers: 1,
    provider: { settings, leases: [], draining: false, dataHosts: [] },
    activeJobs: [],
    waitingJobs: [],
    paidJobs: [],
    warnings: [],
    alerts: [],
    limits: { relayMbps: 0, leaveFreeBytes: 0, trafficBytes: 0, trafficUsedBytes: 0, powerLimit: '' },
    clock: { verdict: 'unknown', aheadMs: 0, compared: 0, peers: [] },
    standing: { gaveMs: 0, roomMs: 0, providers: 0 },
    ...change
  }
}

export function jobOf(change: Partial<JobView> = {}): JobView {
  return {
    job: JOB,
    name: 'train',
    attempt: 1,
    phase: 'offered',
    trace: 't',
    submittedAt: Date.now(),
    startedAt: undefined,
    endedAt: undefined,
    nodes: 2,
    command: ['python', 'train.py'],
    output: '/tmp/out',
    members: [],
    funnel: { seen: 0, matched: 0, asked: 0, answered: 0, bids: 0, refusals: [] },
    outcome: undefined,
    ...change
  }
}
