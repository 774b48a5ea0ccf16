/**
 * Makes a node from the parts in `running/assembly/`, in the order in which they need each other. If one cannot be made,
 * those before it are taken down again. `close` takes all of them down in reverse order.
 */
import { join } from 'node:path'
import { ResultPlaces } from '../files/data/result-places.ts'
import { Attestation } from './attestation/attestation.ts'
import { Audit } from './audit/audit.ts'
import { OPEN_NETWORK } from '../../protocol/network/names.ts'
import { connect } from './running/assembly/connection.ts'
import { openExchange } from './running/assembly/exchange.ts'
import { type InterpreterLink, layFoundation } from './running/assembly/foundation.ts'
import { openHosting } from './running/assembly/hosting.ts'
import { runProtocol } from './running/assembly/interpreter.ts'
import type { NodeOverrides } from './running/assembly/overrides.ts'
import { openRecords } from './running/assembly/records.ts'
import { openWallet } from './running/assembly/wallet.ts'
import { Deleter } from './running/deletion/deleter.ts'
import { startUpkeep } from './running/upkeep.ts'
import type { Config } from '../core/config/index.ts'
import { createDataNode } from '../files/data/data-node.ts'
import { progressIn } from '../files/data/progress.ts'
import { Alerts } from './alerts/watch.ts'
import { Invited } from './invitations/invited.ts'
import type { SwarmNode } from './node.ts'
import { People } from './people/people.ts'
import { MemberNames } from './people/member-names.ts'
import { PeopleNode } from './people/people-node.ts'
import { Guests } from './projects/guests.ts'
import { OwnProjects } from './projects/own-projects.ts'
import { ProjectNode } from './projects/project-node.ts'
import { CHECK_IN_MS } from './tokens/check-in.ts'
import { OwnTokens } from './tokens/own-tokens.ts'
import { OwnerLink } from './tokens/owner-link.ts'
import { TokenNode } from './tokens/token-node.ts'
import { noLongerOffered } from '../core/notify/offered.ts'
import { CLOSED_OUTSIDE, type Outside } from '../network/p2p/outside.ts'
import { MeasuredProviders } from './measuring/measured-providers.ts'
import { Trust } from './trust/trust.ts'
import { DoubleLeases } from './double-leases/double-leases.ts'
import { Proofs } from './double-leases/proofs.ts'
import { Witness } from './double-leases/witness.ts'
import { speedNotes } from './receipts/speed-notes.ts'
import { pastReputation } from './receipts/past-reputation.ts'
import { keepAnnouncing } from './running/announcing.ts'
import { watchClocks } from './running/clock-watch.ts'
import { PathFollower } from './running/path-follower.ts'
import type { ProviderSide } from './running/provider-side.ts'
import { INSTALLED_FRESH_MS, RunningNode } from './running/running-node.ts'
import { providerSettings } from './running/host/settings.ts'
import { ownSpans } from './running/requester/event-history.ts'
import { UsageFollower } from './running/usage-follower.ts'
import { writableByOthers } from '../core/store/folder-access.ts'
import { TransferServer } from '../files/transfer/server.ts'
import { isOwnerOnly } from '../core/disk/recoveries.ts'
import { reportDatasetRules } from './running/requester/dataset-guard.ts'
import { poolMaxOf } from './pool-listing.ts'
import type { PoolAction } from '../../protocol/pool/types.ts'
import { admitQuestion } from './pool/needed.ts'
import { openPoolRole, type PoolOverrides } from './pool/open.ts'
import type { PoolRole } from './running/pool-role.ts'
import { admitRefund, askRefund } from './wallet/refund-request.ts'
import { openMachines } from './machines/open.ts'
import { openMonthlyLimit } from './limit/monthly-limit.ts'

export interface CreateNodeOptions {
  config: Config
  version: string
  /** Which strangers' machines the node may contact by itself. Default: none. */
  outside?: Outside
  overrides?: NodeOverrides & PoolOverrides
}

/**
 * Makes and starts a node. When this resolves, the node has replayed its journal and listens. It still has to
 * join the network.
 * @throws StoreError, IdentityError, AddressError
 */
export async function createNode(options: CreateNodeOptions): Promise<SwarmNode> {
  const { config: given, version, outside = CLOSED_OUTSIDE, overrides = {} } = options
  await using cleanup = new AsyncDisposableStack()
  const link: InterpreterLink = {
    stateOf: () => interpreter.state,
    report: (message) => interpreter.report(message),
    emit: (event) => interpreter.emit(event)
  }
  const { stateOf, report, emit } = link
  const foundation = { ...(await layFoundation(given, overrides, cleanup)), outside }
  const wallet = await openWallet(foundation, link, cleanup)
  const connection = await connect(foundation, link, version, cleanup)
  const { records, state } = await openRecords(
    { ...foundation, p2p: connection.p2p, keptSource: (peer) => exchange.bulk.keptSource(peer) },
    { ...overrides.stateMachine, vouchers: wallet.vouchers },
    cleanup
  )
  const context = { ...foundation, ...connection, ...records, version, wallet }
  const isOwnOrFriend = (peer: string): boolean =>
    [context.self, ...people.owners, ...people.marked, ...people.friendly].includes(peer) &&
    !people.banned.includes(peer)
  const exchange = openExchange({ ...context, isOwnOrFriend }, link, () => hosting.work, cleanup)
  const made = { ...context, ...exchange }
  const hosting = await openHosting(made, link, overrides.work, cleanup)
  const now = (): number => made.clock.wallMs()
  // A lease from before a restart can end while the node is still being put together.
  const ready: { provider?: ProviderSide; poolRole?: PoolRole | undefined } = {}
  const onPeople = (): void => ready.provider?.refreshPeople()
  const known = new People({
    file: join(made.config.dataDir, 'people.json'),
    now,
    onChange: () => {
      onPeople()
      tokens.promptAll()
    }
  })
  const { checkInMs = CHECK_IN_MS } = overrides
  const ownerLink = new OwnerLink({
    ...made,
    checkInMs,
    onChange: onPeople,
    about: () => ready.poolRole?.about,
    quote: overrides.quote,
    onJoined: ({ peer, name }) => made.events.emit({ event: 'token:joined', peer, name })
  })
  const ownTokens = new OwnTokens(join(made.config.dataDir, 'tokens.json'), onPeople)
  const attestation = new Attestation({
    dataDir: made.config.dataDir,
    network: made.config.network,
    self: made.self,
    now,
    onChange: onPeople
  })
  const tokens: TokenNode = new TokenNode({
    attestation,
    ...made,
    own: ownTokens,
    ownerLink,
    people: known,
    secret: made.closedNetwork?.secret,
    now,
    stateOf,
    checkInMs
  })
  const guests = new Guests({
    file: join(made.config.dataDir, 'guests.json'),
    self: made.self,
    network: made.config.network,
    now,
    isFriend: (owner) => known.friendly.includes(owner) && !known.banned.includes(owner)
  })
  const projects = new ProjectNode({
    ...made,
    guests,
    people: known,
    network: made.config.network,
    secret: made.closedNetwork?.secret,
    stateOf,
    own: new OwnProjects(join(made.config.dataDir, 'projects.json'), now),
    key: made.projectKey,
    takeCheck: overrides.takeProjectCheck,
    onChange: onPeople,
    endJobs: (requesters) => void ready.provider?.endJobs({ requesters })
  })
  cleanup.defer(() => projects.stop())
  cleanup.defer(made.events.subscribe((event) => projects.onEvent(event)))
  const name = (): string => stateOf().provider.live.settings?.name ?? made.config.name
  const members = new MemberNames({
    section: made.store.hosted,
    self: made.self,
    isPrivate: made.closedNetwork !== undefined,
    ownName: name,
    client: made.client
  })
  await members.open()
  cleanup.defer(async () => await members.close())
  cleanup.defer(made.events.subscribe((event) => members.onEvent(event)))
  const people = new PeopleNode({
    people: known,
    config: made.config,
    guests,
    ownerLink,
    ownTokens,
    hosts: () => projects.machines,
    network: made.config.network,
    secret: made.closedNetwork?.secret,
    name,
    members,
    attested: () => attestation.verdicts,
    p2p: made.p2p,
    client: made.client
  })
  const pool = (action: PoolAction): void => ready.poolRole?.act?.(action)
  const running = runProtocol({ ...made, hosting, people, members, pool }, state, link, overrides.failure, cleanup)
  const parts = { ...made, ...running, hosting }
  const { config, clock, self, sign, verify, events, host, warnings, p2p, reach, client, interpreter, bulk } = parts
  const poolRole = await openPoolRole({ ...parts, ownerLink }, overrides)
  ready.poolRole = poolRole

  const paths = cleanup.adopt(new PathFollower({ client, events, stateOf }), (one) => one.stop())
  const usage = cleanup.adopt(new UsageFollower({ ...parts, stateOf, report }), (one) => one.stop())
  // Until a recovery is confirmed, anybody's ban may be missing.
  const isBanned = (peer: string): boolean => people.banned.includes(peer) || isOwnerOnly(config.dataDir)
  const invited = new Invited({ network: config.network, p2p, client, isBanned, sign, verify })
  const { network } = config
  const proofs = new Proofs({ file: join(config.dataDir, 'broken-promises.json'), network, verify, now })
  const witness = new Witness({ network, verify, now, proofs })
  const promises = new DoubleLeases({ self, network, verify, p2p, events, stateOf, report, witness, proofs })
  cleanup.defer(() => promises.stop())
  const measured = new MeasuredProviders({
    file: join(config.dataDir, 'measured-providers.json'),
    connect: async (provider, signal) => await client.measure(provider, signal),
    find: async (needs, most, signal) =>
      (await p2p.lookup(needs, most, signal)).candidates.flatMap(({ peer, advert }) =>
        peer === self || poolMaxOf(advert.body) !== undefined ? [] : [{ peer, advert: advert.body }]
      ),
    // In other networks people know whose machines they use.
    areStrangers: config.measureGpus && config.network === OPEN_NETWORK,
    now,
    emit: (event) => events.emit(event)
  })
  const trust = new Trust({
    file: join(config.dataDir, 'trust.json'),
    measureGpus: config.measureGpus,
    stateOf,
    report,
    events,
    measured,
    now
  })
  cleanup.defer(() => trust.close())
  const assembled = Promise.withResolvers<RunningNode>()
  const { machines, reporter } = openMachines({
    ...parts,
    people,
    members,
    ownTokens,
    isBanned,
    async state() {
      const status = await (await assembled.promise).status(INSTALLED_FRESH_MS)
      return { status, live: stateOf().provider.live, isGuest: made.projectKey !== undefined }
    },
    earnings: async () => await (await assembled.promise).bills.earnings(),
    now
  })
  const server = new TransferServer({
    ...parts,
    measure: async (from) => hosting.measure(from),
    promises: (request, from) => promises.answer(request, from),
    service: async (key, from) =>
      tokens.admit(key, from) ??
      ownerLink.admit(key, from) ??
      poolRole?.admit(key, from) ??
      admitQuestion(parts, key, from) ??
      admitRefund(parts, key, from) ??
      projects.admit(key, from) ??
      members.admit(key) ??
      reporter.admit(key, from) ??
      people.admit(key, from) ??
      (await invited.admit(key, from)),
    letsIn: () => stateOf().provider.live.settings?.attach ?? config.attach,
    spans: async (job, attempt) => await ownSpans(events, job, attempt),
    async data(job, attempt) {
      const lease = parts.local.lease(job, attempt)
      return lease === undefined ? progressIn(await events.history(job), attempt) : (lease.data?.progress() ?? [])
    },
    emit
  })
  cleanup.defer(() => server.stop())
  await startUpkeep(parts, cleanup)

  await p2p.start()
  await parts.maintainers.start()
  people.remember()
  reach.start()
  interpreter.input({ type: 'restarted' })
  wallet.connect({
    askRefund: async (channel, signal) => await askRefund(client, channel, signal),
    peers: () => [...people.friendly, ...p2p.peers().map(({ peer }) => peer)]
  })
  wallet.start()
  const limit = openMonthlyLimit({ config, isPrivate: made.closedNetwork !== undefined, stateOf, report, now })
  cleanup.adopt(new Deleter(parts), async (one) => await one.stop()).start()
  report({ type: 'contacts', contacts: people.contacts })
  reportDatasetRules(parts)
  promises.reportBroken()
  trust.refresh()
  p2p.onEnvelope((bytes, from, via) => interpreter.receive(bytes, from, via))
  p2p.onPeerDown((peer) => interpreter.input({ type: 'peerDown', peer }))
  p2p.onPeerSlow((peer) => interpreter.report({ type: 'peerSlow', peer }))
  p2p.handleStream(async (stream, from) => await server.serve(stream, from))
  p2p.handleBlobStream(async (stream, from) => await bulk.serve(stream, from))
  // Housekeeping repeats this, and reports a failure.
  await parts.uploadCache.sweep().catch(() => {})
  // Bids show them, and are as good without. So the start does not wait for them.
  void speedNotes(parts.receipts, { network: config.network, verify })
    .then((notes) => report({ type: 'speedNotes', notes }))
    .catch(() => {})

  const exposed = await writableByOthers(config.dataDir)
  if (exposed !== undefined) warnings.push(`${exposed.problem}: ${exposed.fix}`)
  const built = await hosting.settings()
  const settings = { ...providerSettings(config, host, self, version), ...built, ...overrides.settings }
  // Until this is done, everybody is a stranger here. If it fails, the next start does it.
  void pastReputation({ receipts: parts.receipts, stateOf, units: settings.units, wallMs: now })
    .then((accounts) => accounts && report({ type: 'pastReputation', accounts }))
    .catch(() => {})
  const lost = noLongerOffered(config, host.missing)
  if (lost !== undefined) events.emit({ event: 'provider:withdrawn', reason: lost })
  parts.maintainers.onChange(() => node.provider.refreshPeople())
  const alerts = new Alerts({ emit: (event) => events.emit(event), gauge: parts.metrics.alerts })
  const resultPlaces = new ResultPlaces(parts.store.data)
  const audit = cleanup.adopt(new Audit({ ...parts, stateOf, resultPlaces }), async (one) => await one.stop())
  const teardown = cleanup.move()
  const node = new RunningNode({
    ...parts,
    server,
    paths,
    usage,
    invited,
    people,
    projects,
    promises,
    proofs,
    measured,
    settings,
    alerts,
    audit,
    tokens,
    ownerLink,
    poolRole,
    attestation,
    limit,
    machines,
    trust,
    stopping: new AbortController(),
    data: createDataNode(parts.library, clock, bulk.cache, parts.models, parts.images, parts.buckets, parts.pinnedSets),
    teardown: async () => await teardown.disposeAsync()
  })
  ready.provider = node.provider
  assembled.resolve(node)
  machines.start()
  teardown.defer(async () => await machines.close())
  teardown.defer(keepAnnouncing(node, parts, overrides.host === undefined))
  alerts.start(async () => await node.facts())
  teardown.defer(() => alerts.stop())
  hosting.keepReady()
  teardown.defer(watchClocks(interpreter, p2p))
  await projects.start()
  tokens.start()
  teardown.defer(() => tokens.stop())
  teardown.defer(async () => await ownerLink.stop())
  poolRole?.start(node)
  teardown.defer(async () => await poolRole?.stop())
  await ownerLink.start().catch(async (refusal: unknown) => {
    await node.close()
    throw refusal
  })
  node.resumeDeferred()
  return node
}
