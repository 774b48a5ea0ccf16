/** Peers, offers and messages for the provider's tests. */
import { createHash } from 'node:crypto'
import { jobIdOf } from '../job-id.ts'
import type { ProviderSettings } from '../provider-settings.ts'
import {
  type Award,
  type Commit,
  type LeaseGrant,
  type Message,
  type PeerId,
  PLAIN_PROGRAM,
  type Requirements,
  type Signed,
  type Terms,
  type UnitOffer
} from '../messages/messages.ts'

export const WALL_START = 1_770_000_000_000
export const REQUESTER = 'requester'

export function hash(data: Uint8Array): Uint8Array {
  return new Uint8Array(createHash('sha256').update(data).digest())
}

/** The id and trace of a requester's job. */
export function named(trace: string, by: PeerId = REQUESTER): { job: string; trace: string } {
  return { job: jobIdOf(hash, by, trace), trace }
}

export const { job: JOB, trace: TRACE } = named('t-1')

/** Peers in the order of their hashes. In each pair the earlier one initiates the tunnel. */
export const peers: PeerId[] = ['p0', 'p1', 'p2', 'p3', 'p4', 'p5']
  .map((peer) => ({ peer, key: Buffer.from(hash(new TextEncoder().encode(peer))).toString('hex') }))
  .sort((a, b) => (a.key < b.key ? -1 : 1))
  .map(({ peer }) => peer)
export const [alice, bob, carol] = peers as [PeerId, PeerId, PeerId]

export function gpu(unit: string, fields: Partial<UnitOffer> = {}): UnitOffer {
  return { unit, model: 'a100', vramMib: 40_000, memoryGb: 40, claimed: false, cpus: 8, memoryMib: 32_000, ...fields }
}

export const NEEDS: Requirements = {
  nodes: 1,
  gpus: { models: ['a100'], minMemoryGb: 0, maxMemoryGb: 0, count: 1 },
  cpus: 1,
  memoryMib: 1000,
  region: '',
  maxPriceMicroPerGpuHour: 0,
  acceptClaimed: false,
  archiveBytes: 1000,
  durationMs: 0,
  termMs: 3_600_000,
  ...PLAIN_PROGRAM,
  ray: '',
  python: ''
}

export const SETTINGS: ProviderSettings = {
  offering: true,
  units: [gpu('GPU-0')],
  region: 'eu',
  name: 'calm-otter',
  priceMicroPerGpuHour: 3_600_000,
  allow: ['*'],
  maxTermMs: 86_400_000,
  maxArchiveBytes: 512 * 1024 * 1024,
  diskMib: 100_000,
  versions: { swarm: '0.9.0', ray: '2.60.0', python: '3.11', arch: 'x64' },
  addrs: [],
  runtimeMissing: '',
  notes: {}
}

export const TERMS: Terms = {
  termMs: 3_600_000,
  leaseTtlMs: 60_000,
  renewEveryMs: 20_000,
  orphanMs: 600_000,
  phaseTimeoutMs: 60_000,
  retentionMs: 86_400_000
}

export const ARCHIVE = { sha256: 'ab'.repeat(32), sizeBytes: 1000 }

export function awardOf(fields: Partial<Award> = {}): Award {
  return {
    type: 'award',
    job: JOB,
    attempt: 1,
    name: 'train',
    needs: NEEDS,
    priceMicroPerGpuHour: 3_600_000,
    archive: ARCHIVE,
    trace: TRACE,
    ...fields
  }
}

export function signedBy<M extends Message>(from: PeerId, body: M): Signed<M> {
  return { from, issuedAt: WALL_START, expiresAt: WALL_START + 60_000, body }
}

export function commitOf(grants: Array<Signed<LeaseGrant>>, fields: Partial<Commit> = {}): Commit {
  const members = grants.map((grant, at) => ({ peer: grant.from, index: at + 1, name: grant.from, addrs: [], grant }))
  const order = members.map(({ peer }) => peer)
  const head = order[0] ?? ''
  const driver = order[1] ?? head
  const delegates = [driver, ...order.filter((peer) => peer !== driver)]
  const [first] = grants
  const { attempt = 1 } = first?.body ?? {}
  const command = ['python', 'train.py']
  return {
    type: 'commit',
    job: JOB,
    attempt,
    name: 'train',
    members,
    head,
    driver,
    delegates,
    terms: TERMS,
    command,
    archive: ARCHIVE,
    trace: TRACE,
    requirements: undefined,
    perNode: false,
    egress: '',
    minNodes: 0,
    data: [],
    storage: [],
    ...fields
  }
}
