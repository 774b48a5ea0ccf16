/**
 * Seeds the data directories of a requester and its providers with a busy year of job history, before the nodes start.
 */
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { ENTRIES_PER_SLICE, History, type HistoryEntry } from '../../node/jobs/history/history.ts'
import type { JobView } from '../../node/jobs/job.ts'
import { createVerify, type Identity, loadOrCreateIdentity } from '../../node/network/p2p/identity.ts'
import { signedReceipt } from '../../node/jobs/receipts/_receipt.ts'
import { type KnownReceipt, Receipts } from '../../node/jobs/receipts/receipts.ts'
import { openStore } from '../../node/core/store/store.ts'
import type { UsageReceipt } from '../../protocol/messages/messages.ts'
import type { NodePlan } from '../local/plan.ts'

const YEAR_MS = 365 * 86_400_000
const HOUR_MS = 3_600_000

/**
 * Writes the history of `jobs` jobs, spread evenly over the last year and assigned to providers round-robin. Also
 * creates each node's identity.
 */
export async function writeYearOfHistory(nodes: readonly NodePlan[], jobs: number): Promise<void> {
  const identifiedNodes = nodes.map((node) => {
    mkdirSync(node.dataDir, { recursive: true, mode: 0o700 })
    return { node, identity: loadOrCreateIdentity(join(node.dataDir, 'identity.key')) }
  })
  const requester = identifiedNodes.find(({ node }) => node.role === 'requester')
  const providers = identifiedNodes.filter(({ node }) => node.role === 'provider')
  if (requester === undefined) return
  const network = requester.node.env['SWARM_NETWORK'] ?? ''
  const allReceipts = Array.from({ length: jobs }, (_, at) => {
    const provider = providers[at % providers.length]?.identity ?? requester.identity
    const job = `j-${(at + 1).toString(16).padStart(16, '0')}`
    const endedAt = Date.now() - Math.round(((at + 1) / (jobs + 1)) * YEAR_MS)
    return signedReceipt({ network, provider, requester: requester.identity, job, endedAt })
  })
  for (const { node, identity } of identifiedNodes) {
    const nodeReceipts = allReceipts.filter(
      ({ receipt }) => node.role === 'requester' || receipt.from === identity.peer
    )
    await writeNodeHistory(node, identity, network, nodeReceipts)
  }
}

async function writeNodeHistory(
  { dataDir, role }: NodePlan,
  identity: Identity,
  network: string,
  nodeReceipts: KnownReceipt[]
): Promise<void> {
  const nodeStore = await openStore({ dir: dataDir })
  try {
    const history = new History(nodeStore.history)
    const jobs = role === 'requester' ? nodeReceipts.map(({ receipt }) => endedJob(receipt.body, dataDir)) : []
    for (let at = 0; at < jobs.length; at += ENTRIES_PER_SLICE)
      await history.put(jobs.slice(at, at + ENTRIES_PER_SLICE))
    const { receipts: section, receiptTimes: times } = nodeStore
    const { peer: self, sign } = identity
    const receipts = new Receipts({ self, sign, verify: createVerify(), network, section, times })
    await receipts.store(nodeReceipts)
  } finally {
    await nodeStore.close()
  }
}

function endedJob({ job, provider, startedAt, endedAt }: UsageReceipt, dataDir: string): HistoryEntry {
  const view: JobView = {
    job,
    name: 'train',
    attempt: 1,
    phase: 'ended',
    trace: job.slice(2),
    nodes: 1,
    members: [],
    submittedAt: startedAt - HOUR_MS,
    startedAt,
    endedAt,
    command: ['python', 'train.py'],
    output: join(dataDir, 'results', job),
    funnel: { seen: 2, matched: 2, asked: 2, answered: 2, bids: 2, refusals: [] },
    outcome: { cause: 'succeeded', exitCode: 0, signal: '', peer: provider, detail: '', lastLines: [] }
  }
  return { view, record: undefined, diskBytes: 0 }
}
