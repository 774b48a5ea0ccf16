/**
 * Builds a node from the components in `running/assembly/`, in dependency order. If one fails, the earlier ones are
 * torn down. `close` tears all of them down in reverse order.
 */
import { join } from 'node:path'
import { ResultPlaces } from '../files/data/result-places.ts'
import { Attestation } from './attestation/attestation.ts'
import { Audit } from './audit/audit.ts'
import { OPEN_NETWORK } from '../../protocol/network/names.ts'
import { connect } from './running/assembly/connection.ts'
import { openExchange } from './running/assembly/exchange.ts'
import { type InterpreterLink, openFoundation } from './running/assembly/foundation.ts'
import { openHosting } from './running/assembly/hosting.ts'
import { runProtocol } from './running/assembly/interpreter.ts'
import type { NodeOverrides } from './running/assembly/overrides.ts'
import { openRecords } from './running/assembly/records.ts'
import { openWallet } from './running/assembly/wallet.ts'
import { Deleter } from './running/deletion/deleter.ts'
import { startUpkeep } from './running/upkeep.ts'
import type { Config, LoadedConfig } from '../core/config/index.ts'
import { isOverwritten } from './running/requester/results/replaced-download.ts'
import { createDataNode } from '../files/data/data-node.ts'
import { progressIn } from '../files/data/progress.ts'
import { Alerts } from './alerts/watch.ts'
import { ServiceInvitations } from './invitations/invited.ts'
import type { SwarmNode } from './node.ts'
import { routePeerRequests } from './peer-services/table.ts'
import { PeerServices } from './peer-services.ts'
import { People } from './people/people.ts'
import { shownNameIn } from '../core/networks/networks.ts'
import { MemberNames, unrestrictedJobs } from './people/member-names.ts'
import { PeopleNode } from './people/people-node.ts'
import { openAdoptedMandate } from './projects/adopted.ts'
import { NodeMandates } from './projects/mandates.ts'
import { Guests } from './projects/guests.ts'
import { OwnProjects } from './projects/own-projects.ts'
import { ProjectNode } from './projects/project-node.ts'
import { CHECK_IN_MS } from './tokens/check-in.ts'
import { OwnTokens } from './tokens/own-tokens.ts'
import { OwnerLink } from './tokens/owner-link.ts'
import { ProviderListSender } from './tokens/provider-list.ts'
import { TokenNode } from './tokens/token-node.ts'
import { noLongerOffered } from '../core/notify/offered.ts'
import { CLOSED_OUTSIDE, type Outside } from '../network/p2p/outside.ts'
import { IdleJobs } from './hosted/idle-jobs.ts'
import type { Machines } from './machines/machines.ts'
import { MeasuredProviders } from './measuring/measured-providers.ts'
import { Trust } from './trust/trust.ts'
import { DoubleLeases } from './double-leases/double-leases.ts'
import { Proofs } from './double-leases/proofs.ts'
import { Witness } from './double-leases/witness.ts'
import { speedNotes } from './receipts/speed-notes.ts'
import { keepAnnouncing } from './running/announcing.ts'
import { watchClocks } from './running/clock-watch.ts'
import { PathFollower } from './running/path-follower.ts'
import type { ProviderSide } from './running/provider-side.ts'
import { INSTALL_SCAN_MAX_AGE_MS, RunningNode } from './running/running-node.ts'
import { providerSettings } from './running/host/settings.ts'
import { ownSpans } from './running/requester/event-history.ts'
import { UsageFollower } from './running/usage-follower.ts'
import { writableByOthers } from '../core/store/folder-access.ts'
import { TransferServer } from '../files/transfer/server.ts'
import { isOwnerOnly } from '../core/state/recoveries.ts'
import { reportAddedRules } from './running/requester/dataset-guard.ts'
import { poolMaxOf } from './pool-listing.ts'
import type { PoolAction } from '../../protocol/pool/types.ts'
import { openPoolRole, type PoolOverrides } from './pool/open.ts'
import type { PoolRole } from './running/pool-role.ts'
import { askRefund } from './wallet/refund-request.ts'
import { openMachines } from './machines/open.ts'
import { MemberAddresses } from './members/addresses.ts'
import { MemberAdmin } from './members/admin.ts'
import { followRemovals } from './members/removal.ts'
import { isBystander, mayReceive, onlyWithAccess } from './members/roles.ts'
import { Upgrade } from './members/upgrade.ts'
import { UsageCollector } from './usage/collector.ts'
import { UsageReporter } from './usage/reporter.ts'
import { openMonthlyLimit } from './limit/monthly-limit.ts'

export interface CreateNodeOptions {
  config: Config
  /** Where each setting comes from. Default: the owner has set none. */
  sources?: LoadedConfig['sources']
  version: string
  /** Reports why the start takes long. */
  onSlowStart?: (notice: string) => void
  /** Which third-party hosts the node may contact on its own. Default: none. */
  outside?: Outside
  /** If this node is a deputy, the peer ID of its host. */
  deputyHost?: string | undefined
  /** Why the node could not be confined, if it should have been. */
  confinementProblem?: string | undefined
  overrides?: NodeOverrides & PoolOverrides
}

/**
 * Creates and starts a node. When this resolves, the node has replayed its journal and is listening. It still has to
 * join the network.
 * @throws StoreError, IdentityError, AddressError
 */
export async function createNode(options: CreateNodeOptions): Promise<SwarmNode> {
  const { config: inputConfig, version, outside = CLOSED_OUTSIDE, deputyHost, overrides = {} } = options
  await using cleanup = new AsyncDisposableStack()
  const link: InterpreterLink = {
    stateOf: () => interpreter.state,
    report: (message) => interpreter.report(message),
    emit: (event) => interpreter.emit(event)
  }
  const { stateOf, report, emit } = link
  const foundation = { ...(await openFoundation(inputConfig, overrides, cleanup, options.onSlowStart)), outside }
  const wallet = await openWallet(foundation, link, cleanup)
  const connection = await connect(foundation, link, version, cleanup)
  const { records, state } = await openRecords(
    { ...foundation, ...connection, keptSource: (peer) => exchange.bulk.keptSource(peer) },
    { ...overrides.stateMachine, vouchers: wallet.vouchers, host: deputyHost },
    cleanup
  )
  const context = { ...foundation, ...connection, ...records, version, wallet }
  const isOwnOrFriend = (peer: string): boolean =>
    [context.self, ...people.owners, ...people.marked, ...people.friendly].includes(guests.actsFor(peer)) &&
    !people.banned.includes(peer)
  // A deputy's quota would count each result twice, and the archive would outlast the result's deletion.
  const keepsArchives = deputyHost === undefined
  const exchange = openExchange({ ...context, isOwnOrFriend, keepsArchives }, link, () => hosting.work, cleanup)
  const base = { ...context, ...exchange }
  const hosting = await openHosting(base, link, overrides.work, cleanup)
  const now = (): number => base.clock.wallMs()
  // Set later. A lease from before a restart can end while the node is still being assembled.
  const lateBound: {
    provider?: ProviderSide
    poolRole?: PoolRole | undefined
    mandates?: NodeMandates
    machines?: Machines
    invited?: ServiceInvitations
  } = {}
  const onPeopleChange = (): void => {
    lateBound.provider?.refreshPeople()
    lateBound.mandates?.refresh()
    lateBound.invited?.dropBanned()
  }
  const peopleStore = new People({
    file: join(base.config.dataDir, 'people.json'),
    now,
    managed: base.managed,
    onChange: () => {
      onPeopleChange()
      tokens.promptAll()
    }
  })
  const { checkInMs = CHECK_IN_MS } = overrides
  const ownerLink = new OwnerLink({
    ...base,
    checkInMs,
    onChange: onPeopleChange,
    about: () => lateBound.poolRole?.about,
    quote: overrides.quote,
    onJoined: ({ peer, name }) => base.events.emit({ event: 'token:joined', peer, name })
  })
  const ownTokens = new OwnTokens(join(base.config.dataDir, 'tokens.json'), onPeopleChange, now)
  const attestation = new Attestation({
    dataDir: base.config.dataDir,
    network: base.config.network,
    self: base.self,
    now,
    onChange: onPeopleChange
  })
  const tokens: TokenNode = new TokenNode({
    attestation,
    ...base,
    own: ownTokens,
    ownerLink,
    people: peopleStore,
    secret: base.closedNetwork?.secret,
    now,
    stateOf,
    checkInMs
  })
  const guests = new Guests({
    file: join(base.config.dataDir, 'guests.json'),
    self: base.self,
    network: base.config.network,
    now,
    isFriend: (owner) => peopleStore.friendly.includes(owner) && !peopleStore.banned.includes(owner),
    isKnown: (owner) => people.knows(owner, stateOf().provider.live.settings?.allow ?? [])
  })
  const adopted = openAdoptedMandate(base)
  const projects = new ProjectNode({
    ...base,
    guests,
    people: peopleStore,
    network: base.config.network,
    secret: base.closedNetwork?.secret,
    stateOf,
    own: new OwnProjects(join(base.config.dataDir, 'projects.json'), now),
    key: adopted === undefined ? base.projectKey : undefined,
    takeCheck: overrides.takeProjectCheck,
    onChange: onPeopleChange,
    endJobs: (requesters) => void lateBound.provider?.endJobs({ requesters })
  })
  cleanup.defer(() => projects.stop())
  cleanup.defer(base.events.subscribe((event) => projects.onEvent(event)))
  const name = (): string => adopted?.current?.name ?? stateOf().provider.live.settings?.name ?? base.config.name
  const shownName = (): string | undefined =>
    adopted?.current?.shownName ?? (base.closedNetwork && shownNameIn(base.config.dataDir, base.closedNetwork))
  const isPrivate = base.closedNetwork !== undefined
  const members = new MemberNames({
    section: base.store.hosted,
    self: base.self,
    isPrivate,
    ownName: name,
    shownName,
    unrestrictedJobs: () => unrestrictedJobs(stateOf().requester),
    client: base.client
  })
  await members.open()
  cleanup.defer(async () => await members.close())
  cleanup.defer(base.events.subscribe((event) => members.onEvent(event)))
  const people: PeopleNode = new PeopleNode({
    people: peopleStore,
    config: base.config,
    guests,
    ownerLink,
    ownTokens,
    hosts: () => projects.machines,
    mandate: adopted,
    onOnlyChange: () => lateBound.mandates?.refresh(),
    network: base.config.network,
    isPrivate,
    secret: base.closedNetwork?.secret,
    tickets: base.managed,
    name,
    members,
    machineNames: () => lateBound.machines?.claimedNames ?? [],
    attested: () => attestation.verdicts,
    p2p: base.p2p,
    client: base.client
  })
  const mandates = new NodeMandates({
    ...base,
    adopted,
    store: peopleStore,
    people,
    projects,
    name,
    shownName,
    stateOf
  })
  lateBound.mandates = mandates
  cleanup.defer(() => mandates.stop())
  const pool = (action: PoolAction): void => lateBound.poolRole?.act?.(action)
  const isGuest = (peer: string): boolean => guests.peers.includes(peer) || guests.actsFor(peer) !== peer
  const roles = { ...base, isOwnOrFriend, isGuest }
  const running = runProtocol(
    {
      ...base,
      hosting,
      people,
      members,
      pool,
      deputyPass: mandates.pass,
      mayReceive: (message) => mayReceive(roles, message)
    },
    state,
    link,
    overrides.failure,
    cleanup
  )
  const parts = { ...base, ...running, hosting }
  const { config, clock, self, sign, verify, events, host, warnings, p2p, reach, client, interpreter, bulk } = parts
  const poolRole = await openPoolRole({ ...parts, ownerLink }, overrides)
  lateBound.poolRole = poolRole

  const paths = cleanup.adopt(new PathFollower({ client, events, stateOf }), (component) => component.stop())
  const usage = cleanup.adopt(new UsageFollower({ ...parts, stateOf, report }), (component) => component.stop())
  // After a recovery from damaged data, bans may have been lost. Until the owner confirms the recovery, treat every
  // peer as banned.
  const isBanned = (peer: string): boolean => people.banned.includes(peer) || isOwnerOnly(config.dataDir)
  // Handles the connections of nodes that use a service by invitation.
  const invited = new ServiceInvitations({ network: config.network, p2p, client, isBanned, sign, verify })
  lateBound.invited = invited
  const { network } = config
  const proofs = new Proofs({ file: join(config.dataDir, 'broken-promises.json'), network, verify, now })
  const witness = new Witness({ network, verify, now, proofs })
  // Detects providers that lease a unit twice. `broken-promises.json` stores the proofs.
  const promises = new DoubleLeases({ self, network, verify, p2p, events, stateOf, report, witness, proofs })
  cleanup.defer(() => promises.stop())
  // Benchmarks of providers' GPUs.
  const measured = new MeasuredProviders({
    file: join(config.dataDir, 'measured-providers.json'),
    connect: async (provider, signal) => await client.measure(provider, signal),
    find: async (needs, limit, signal) =>
      (await p2p.lookup(needs, limit, signal)).candidates.flatMap(({ peer, advert }) =>
        peer === self || poolMaxOf(advert.body) !== undefined ? [] : [{ peer, advert: advert.body }]
      ),
    // Providers count as strangers only in the open network. In other networks, users know whose machines they use.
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
    isBystander: (peer) => isBystander(roles, peer),
    wasMember: (peer) => parts.managed.roll?.admits.has(peer) === true,
    stateOf,
    async state() {
      const status = await (await assembled.promise).status(INSTALL_SCAN_MAX_AGE_MS)
      const { live, table } = stateOf().provider
      const hasProvided = table.epoch > 0 || ownTokens.hasHadMachines
      return { status, live, isGuest: base.projectKey !== undefined, hasProvided }
    },
    earnings: async () => await (await assembled.promise).bills.earnings(),
    now
  })
  const usageReporter = new UsageReporter({ ...parts, guests, ownTokens, isBanned, isOwnOrFriend, name, stateOf })
  const peerServices = new PeerServices(client)
  // Handles streams from other nodes. `letsIn` says whether requesters may attach to their jobs here.
  const server = new TransferServer({
    ...parts,
    outdated: p2p.outdated,
    measure: async (from) => hosting.measure(from),
    promises: (request, from) => promises.handleRequest(request, from),
    service: routePeerRequests({
      ...parts,
      isPrivate,
      isOwnOrFriend,
      tokens,
      ownerLink,
      poolRole,
      projects,
      members,
      reporter,
      usageReporter,
      peerServices,
      people,
      peopleStore,
      invited
    }),
    letsIn: () => stateOf().provider.live.settings?.attach ?? config.attach,
    spans: async (job, attempt) => await ownSpans(events, job, attempt),
    async data(job, attempt) {
      const lease = parts.local.lease(job, attempt)
      return lease === undefined ? progressIn(await events.history(job), attempt) : (lease.data?.progress() ?? [])
    },
    emit
  })
  cleanup.defer(() => server.stop())
  await startUpkeep(parts, usageReporter.attribute, cleanup)

  const { managed } = parts
  const memberAdmin = new MemberAdmin({ network, managed, p2p, machines, now })
  const upgrade = cleanup.adopt(new Upgrade({ ...parts, machines, people, tokens, projects, now }), (each) =>
    each.stop()
  )
  cleanup.defer(managed.onChange(onPeopleChange))

  await managed.start()
  await p2p.start()
  await parts.maintainers.start()
  people.restoreAddresses()
  cleanup.adopt(new MemberAddresses(parts), async (each) => await each.stop()).start()
  people.bindSettings(config.allow)
  reach.start()
  await parts.hosting.discardUnknownLeases(parts.self)
  interpreter.input({ type: 'restarted' })
  wallet.connect({
    askRefund: async (channel, signal) => await askRefund(client, channel, signal),
    peers: () => [...people.friendly, ...p2p.peers().map(({ peer }) => peer)]
  })
  wallet.start()
  const limit = openMonthlyLimit({ config, isPrivate, stateOf, report, now })
  cleanup.adopt(new Deleter(parts), async (component) => await component.stop()).start()
  report({ type: 'contacts', contacts: people.contacts })
  reportAddedRules({ ...parts, people })
  cleanup.defer(followRemovals({ ...parts, stateOf, report }))
  promises.reportOffenders()
  trust.refresh()
  p2p.onEnvelope((bytes, from, via) => interpreter.receive(bytes, from, via))
  p2p.onPeerDown((peer) => interpreter.input({ type: 'peerDown', peer }))
  p2p.onPeerGone((peer) => interpreter.report({ type: 'peerGone', peer }))
  p2p.onPeerSlow((peer) => interpreter.report({ type: 'peerSlow', peer }))
  p2p.handleStream(onlyWithAccess(managed, async (stream, from) => await server.serve(stream, from)))
  p2p.handleBlobStream(onlyWithAccess(managed, async (stream, from) => await bulk.serve(stream, from)))
  // Ignore a failure here: periodic housekeeping repeats this sweep, and reports it if it fails.
  await parts.uploadCache.sweep().catch(() => {})
  // Speed notes are requesters' signed statements about this provider's speed. They are optional extras in bids, so
  // startup does not wait for them.
  void speedNotes(parts.receipts, { network: config.network, verify })
    .then((notes) => report({ type: 'speedNotes', notes }))
    .catch(() => {})

  const permissionIssue = await writableByOthers(config.dataDir)
  if (permissionIssue !== undefined) warnings.push(`${permissionIssue.problem}: ${permissionIssue.fix}`)
  const hostingSettings = await hosting.settings()
  const settings = { ...providerSettings(config, host, self, version), ...hostingSettings, ...overrides.settings }
  const withdrawalReason = noLongerOffered(config, host.missing)
  if (withdrawalReason !== undefined) events.emit({ event: 'provider:withdrawn', reason: withdrawalReason })
  parts.maintainers.onChange(() => node.provider.refreshPeople())
  const alerts = new Alerts({ emit: (event) => events.emit(event), gauge: parts.metrics.alerts })
  const resultPlaces = new ResultPlaces(parts.store.data)
  const audit = cleanup.adopt(
    new Audit({ ...parts, stateOf, resultPlaces }),
    async (component) => await component.stop()
  )
  const teardown = cleanup.move()
  const node = new RunningNode({
    ...parts,
    server,
    paths,
    usage,
    invited,
    people,
    projects,
    mandates,
    peerServices,
    facilities: { config, host: () => hosting.host, p2p, isOwnOrFriend, isGuest: roles.isGuest },
    promises,
    proofs,
    measured,
    settings,
    confinementProblem: options.confinementProblem,
    hasOwnMaxTerm: (options.sources?.maxTermMs ?? 'default') !== 'default',
    alerts,
    audit,
    tokens,
    ownerLink,
    poolRole,
    attestation,
    limit,
    machines,
    memberAdmin,
    networkUsage: new UsageCollector({ ...parts, machines, reporter: usageReporter }),
    upgrade,
    trust,
    stopping: new AbortController(),
    data: createDataNode(parts.library, clock, bulk.cache, parts.models, parts.images, parts.buckets, {
      ...parts,
      isOverwritten: async (job) => await isOverwritten(parts, job)
    }),
    teardown: async () => await teardown.disposeAsync()
  })
  lateBound.provider = node.provider
  assembled.resolve(node)
  lateBound.machines = machines
  machines.start()
  teardown.defer(async () => await machines.close())
  teardown.defer(keepAnnouncing(node, parts, overrides.host === undefined))
  alerts.start(async () => await node.facts())
  teardown.defer(() => alerts.stop())
  const idleJobs = new IdleJobs(parts)
  teardown.defer(() => idleJobs.close())
  hosting.keepReady()
  teardown.defer(watchClocks(interpreter, p2p))
  await projects.start()
  mandates.start()
  tokens.start()
  teardown.defer(() => tokens.stop())
  const providerList = new ProviderListSender({ own: ownTokens, people: peopleStore, p2p, client })
  teardown.defer(() => providerList.stop())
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
