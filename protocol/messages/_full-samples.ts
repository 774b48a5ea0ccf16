/**
 * The samples with all optional fields, for the golden vectors. Other tests build on `_samples.ts`, where these fields
 * would change what a job asks for. The values are arbitrary.
 */
import { alice, bob, signedSample } from './_samples.ts'
import type { Commit, Message, MessageType, Requirements, Signed, Versions } from './messages.ts'
import type { SyncState } from './sync.ts'

const sync: SyncState = { started: true, notes: ['5 steps a round'], lost: [alice], left: 1, savedBy: bob }

const payment = { currency: 'USD', chain: 'base' }
const absence = { knowsRequester: true, maxMs: 7_200_000 }
const diagnosis = { differences: ['no numpy'], setupSummary: 'exit code 2', isTorchBuild: true }
const payee = { receiver: `0x${'1a'.repeat(20)}`, authorizer: `0x${'2b'.repeat(20)}` }
const voucher = { totalMicro: 5_000_000_000, signature: `0x${'3c'.repeat(65)}` }

function fullVersions(versions: Versions): Versions {
  return {
    ...versions,
    pythons: ['3.12', '3.13'],
    features: ['setup', 'volumes'],
    sandbox: 'userns',
    lacks: 'wireguard'
  }
}

function fullNeeds(needs: Requirements): Requirements {
  return {
    ...needs,
    ...(needs.gpus && {
      gpus: { ...needs.gpus, compatDrivers: '535,570', ptx: { compute: '10.0', driver: '595' }, ptxFromLock: true }
    }),
    forget: true,
    features: ['volumes'],
    packed: true,
    divisible: true,
    isService: true,
    sync: 'local',
    isolation: 'full',
    archiveSketch: 'YXJjaGl2ZQ',
    packageSketch: 'cGFja2FnZXM',
    rayOnDemand: true,
    maxNodes: 8,
    totalGpus: 6,
    pays: payment,
    limitUnit: 'USD'
  }
}

function fullCommit(commit: Commit): Commit {
  return {
    ...commit,
    members: commit.members.map((member) => ({
      ...member,
      grant: { ...member.grant, body: { ...member.grant.body, versions: fullVersions(member.grant.body.versions) } },
      replaces: 0
    })),
    relayCommit: signedSample('commit') as Signed<Commit>,
    amendment: { revision: 2, lost: [{ peer: alice, cause: 'provider-lost', detail: 'silent for 10 s' }] },
    terms: {
      ...commit.terms,
      advanceMs: 7_200_000,
      unattended: true,
      outageMs: 360_000
    },
    maxNodes: 8,
    totalGpus: 6,
    split: { layers: [37, 25], data: 'model', firstHasData: true }
  }
}

function full(body: Message): Message {
  switch (body.type) {
    case 'resourceAdvert':
      return { ...body, versions: fullVersions(body.versions), payment }
    case 'leaseGrant':
      return { ...body, versions: fullVersions(body.versions), payment, payee, voucher, absence, maxTermMs: 3_600_000 }
    case 'usageReceipt':
      return { ...body, payment }
    case 'renewAsk':
      return { ...body, inGrace: true }
    case 'leaseRenew':
    case 'leaseEndAck':
      return { ...body, voucher }
    case 'bid':
      return {
        ...body,
        versions: fullVersions(body.versions),
        volumes: [{ name: 'tokens', sizeBytes: 5_000_000_000 }],
        heldArchiveBytes: 12_000,
        dataRoomMib: 20_480,
        largerGpuBusy: true,
        gpusLeft: 3,
        gpuCounts: [{ count: 1, isFree: true, startsInMs: 1 }],
        queued: { line: 2, queue: { jobs: 2, place: 1, gpuLimit: 4 } },
        absence,
        payment
      }
    case 'jobOffer':
      return {
        ...body,
        needs: fullNeeds(body.needs),
        asksPrice: true,
        isInquiry: true,
        turn: { queuedAt: 1, sinceAt: 2, inUse: 3, claimInMs: 4, adds: 1 }
      }
    case 'refusal':
      return {
        ...body,
        price: { priceMicroPerGpuHour: 400_000, payment },
        queue: { jobs: 5, place: 2 },
        startsInMs: 60_000,
        backfillMs: 30_000,
        gpuCounts: [{ count: 2, isFree: true, startsInMs: 60_000 }],
        closure: { isPaused: true, opensAt: 1_800_000_000_000 }
      }
    case 'poolStatus':
      return { ...body, price: { priceMicroPerGpuHour: 400_000, payment } }
    case 'statusAsk':
      return { ...body, poolProvider: bob }
    case 'poolDemand':
      return { ...body, needs: fullNeeds(body.needs) }
    case 'award':
      return { ...body, needs: fullNeeds(body.needs), round: 2, wouldHold: 4, payment, payer: `0x${'4d'.repeat(20)}` }
    case 'commit':
      return fullCommit(body)
    case 'tunnelOffer':
    case 'tunnelAnswer':
      return { ...body, streams: 2 }
    case 'heartbeat':
      return {
        ...body,
        stopping: true,
        stopCode: 'reclaimed',
        checkpointAttempt: 2,
        givesUp: true,
        nodesWanted: 3,
        endsInMs: 3_600_000,
        contention: { jobs: 2, rivals: [{ job: body.job, nodes: 2, aboveUnits: 1, ageMs: 500, leaseCount: 1 }] },
        unitsInUse: 3
      }
    case 'finish':
      return { ...body, outcome: { ...body.outcome, reasonCode: 'setup-script', diagnosis } }
    case 'leaseEnd':
      return {
        ...body,
        reasonCode: 'of-newer-version',
        diagnosis,
        observed: { hasGroup: true, isConfined: true, reached: [1] }
      }
    case 'release':
      return { ...body, lostEpoch: 7 }
    case 'members':
      return { ...body, lost: body.lost.map((loss) => ({ ...loss, reasonCode: 'silent', lostEpoch: 7 })) }
    case 'exited':
      return { ...body, sync }
    case 'result':
      return {
        ...body,
        sync,
        scalars: { number: 3, curves: [{ run: 'runs/a', tag: 'loss', steps: [1, 200], values: [2.5, 0.25] }] }
      }
    default:
      return body
  }
}

export function fullSample(type: MessageType): Signed<Message> {
  const signed = signedSample(type)
  return { ...signed, body: full(signed.body) }
}
