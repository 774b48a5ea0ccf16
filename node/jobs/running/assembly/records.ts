/** Opens a node's persistent state: jobs and their files, receipts, datasets and the protocol's journal. */
import { join } from 'node:path'
import { Trail } from '../../audit/trail.ts'
import { type PeerState, withoutVolatile } from '../../../../protocol/peer.ts'
import { DataLibrary } from '../../../files/data/library.ts'
import { PinnedSets } from '../../../files/data/pinned-sets.ts'
import { DatasetCopies } from '../../../files/data/dataset-copies.ts'
import { ResultPins } from '../../../files/data/result-pins.ts'
import { ConvertedSets } from '../../../files/data/converted-sets.ts'
import { OwnSets, type OwnSetsOptions } from '../../../files/data/own-sets.ts'
import { Images } from '../../../files/images/images.ts'
import { DebianPackages } from '../../../files/debian/debian-packages.ts'
import { OwnImages } from '../../../files/images/own-images.ts'
import { Claims } from '../../hosted/claims.ts'
import { MissedJobCounter } from '../../hosted/passed-by.ts'
import { HostedJobs } from '../../hosted/hosted-jobs.ts'
import { History } from '../../history/history.ts'
import { KnownLinks } from '../../history/known-links.ts'
import { Models } from '../../../files/models/models.ts'
import { StoredTokens } from '../../../files/web/stored-tokens.ts'
import { Receipts } from '../../receipts/receipts.ts'
import { EndedJobs, type EndedJobsOptions } from '../ended-jobs.ts'
import { createStateMachine, type StateMachineOverrides } from '../host/state-machine.ts'
import type { Fold } from '../../../core/store/snapshot.ts'
import { BlobStore } from '../../../files/transfer/blobs.ts'
import { JobFiles } from '../../../files/transfer/job-files.ts'
import { NO_REQUIREMENTS } from '../../../../protocol/messages/messages.ts'
import type { P2p } from '../../../network/p2p/p2p.ts'
import type { Foundation } from './foundation.ts'
import { Buckets } from '../../../files/buckets/buckets.ts'
import { ContactedHosts } from '../../hosted/contacted-hosts.ts'
import { CostLedger } from '../../costs/ledger.ts'

const LOOKUP_TIMEOUT_MS = 5000
const LOOKUP_LIMIT = 32

/** @returns the stores, and the state recovered from the journal */
export async function openRecords(
  foundation: Foundation &
    Pick<OwnSetsOptions, 'keptSource'> &
    Pick<EndedJobsOptions, 'managed'> & { p2p: Pick<P2p, 'lookup'> },
  stateMachineOverrides: StateMachineOverrides | undefined,
  cleanup: AsyncDisposableStack
) {
  const { config, clock, store, identity, self, sign, verify, events, warnings, keptSource } = foundation
  const blobs = new BlobStore(join(config.dataDir, 'blobs'), store.blobs)
  const files = new JobFiles(join(config.dataDir, 'jobs'), store.jobs)
  const { receipts: section, receiptTimes: times } = store
  const receipts = new Receipts({ self, section, times, network: config.network, sign, verify })
  const library = new DataLibrary(store.data)
  const onWait = (reason: string): void => events.emit({ event: 'model:waiting', reason })
  const models = new Models(
    config.modelHub,
    process.env,
    onWait,
    new StoredTokens(join(config.dataDir, 'hub-tokens.json'))
  )
  cleanup.defer(() => models.close())
  const buckets = new Buckets({
    dataDir: config.dataDir,
    env: process.env,
    onWait: (reason) => events.emit({ event: 'submission:waiting', reason })
  })
  cleanup.defer(() => buckets.close())
  const pinnedSets = new PinnedSets(library, join(config.dataDir, 'dataset-listings'))
  const datasetCopies = new DatasetCopies(config.dataDir)
  /** Datasets of this node's own jobs. */
  const ownSets = new OwnSets({
    library,
    models,
    buckets,
    pinnedSets,
    copies: datasetCopies,
    keptSource,
    dataOf: (job) => files.get(job)?.data,
    onChanged: (file) => events.emit({ event: 'data:changed', file })
  })
  const images = new Images({
    dir: join(config.dataDir, 'images'),
    registries: config.images,
    env: process.env,
    onWait: (reason) => events.emit({ event: 'image:waiting', reason }),
    onBuild: (line) => events.emit({ event: 'image:building', line }),
    architectures: async (signal) => await imageArchitectures(foundation.p2p, signal)
  })
  cleanup.defer(() => images.close())
  const packages = new DebianPackages({
    dir: join(config.dataDir, 'packages'),
    mirror: config.aptMirror,
    env: process.env,
    onWait: (reason) => events.emit({ event: 'image:waiting', reason })
  })
  cleanup.defer(() => packages.close())
  /** Container images of this node's own jobs. */
  const ownImages = new OwnImages(images, (job) => files.get(job)?.image, packages)
  await Promise.all([blobs.open(clock.wallMs()), files.open(), library.open()])

  const stateMachine = createStateMachine(identity, config, stateMachineOverrides)
  const recovered = await store.recover(stateMachine as Fold<PeerState>)
  if (recovered.replay.truncated)
    warnings.push('the last entry of the journal was incomplete and has been dropped; no other node had relied on it')
  cleanup.defer(async () => await receipts.close())
  const history = new History(store.history)
  const costLedger = new CostLedger(store.history, (error) =>
    events.emit({ event: 'housekeeping:failed', reason: error.message })
  )
  await costLedger.open()
  cleanup.defer(async () => await costLedger.close())
  const endedJobs = new EndedJobs({ history, files, receipts, costLedger, clock, config, managed: foundation.managed })
  // This resets the volatile fields, so adding one needs no migration.
  const state = await endedJobs.settle(withoutVolatile(recovered.state), store, stateMachine.applyAll)
  /** Other requesters' jobs that have run here. */
  const hosted = new HostedJobs({
    section: store.hosted,
    onFailure: (error) => events.emit({ event: 'housekeeping:failed', reason: error.message })
  })
  cleanup.defer(async () => await hosted.close())
  // Counts the jobs that this provider missed because of its price.
  const passedBy = new MissedJobCounter(store.hosted, self, () => clock.wallMs())
  cleanup.defer(async () => await passedBy.close())
  const contacted = new ContactedHosts(
    store.hosted,
    () => clock.wallMs(),
    (error) => events.emit({ event: 'housekeeping:failed', reason: error.message })
  )
  cleanup.defer(async () => await contacted.save())
  // Which requester uploaded which cached content, for deletion requests.
  const claims = new Claims(store.claims)
  cleanup.defer(async () => await claims.close())
  // The audit trail of the providers that this node's jobs were awarded to.
  const trail = new Trail(store.audit, files, clock)
  cleanup.defer(async () => await trail.settled())
  await trail.open(state)
  const links = new KnownLinks(join(config.dataDir, 'links.json'))
  cleanup.defer(() => links.flush())
  cleanup.defer(events.subscribe((event) => links.onEvent(event)))
  const jobs = { trail, links, files, history, costLedger, endedJobs, hosted, contacted, passedBy, claims }
  return {
    records: {
      ...jobs,
      blobs,
      receipts,
      library,
      models,
      buckets,
      pinnedSets,
      datasetCopies,
      resultPins: new ResultPins(config.dataDir),
      ownSets,
      convertedSets: new ConvertedSets(join(config.dataDir, 'converted-data')),
      images,
      packages,
      ownImages,
      stateMachine
    },
    state
  }
}

/** The CPU architectures of the providers that run images, from a single lookup. */
async function imageArchitectures(p2p: Pick<P2p, 'lookup'>, signal: AbortSignal): Promise<string[]> {
  const lookupSignal = AbortSignal.any([signal, AbortSignal.timeout(LOOKUP_TIMEOUT_MS)])
  const { candidates } = await p2p.lookup(NO_REQUIREMENTS, LOOKUP_LIMIT, lookupSignal)
  return candidates.flatMap(({ advert: { body } }) => (body.versions.images === true ? [body.versions.arch] : []))
}

export type Records = Awaited<ReturnType<typeof openRecords>>['records']
