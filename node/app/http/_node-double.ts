/** A `SwarmNode` for tests of the API and the command line. Tests set its state, push its events, and read the calls it got. */
import { withVerdict } from '../../jobs/hazards.ts'
import type { Config } from '../../core/config/index.ts'
import { Duplex } from 'node:stream'
import type { DataView } from '../../files/data/data-node.ts'
import { DataError, DataErrorCode } from '../../files/data/errors.ts'
import type { LogEvent } from '../../core/events/events.ts'
import { statementOf } from '../../jobs/bills/statement.ts'
import type {
  AttachTarget,
  EarlierSubmission,
  Forecast,
  ListedJob,
  JobResult,
  JobSubmission,
  JobView,
  PortTarget,
  ReceiptView,
  Span
} from '../../jobs/job.ts'
import type { HistoryPage, HistoryQuery } from '../../jobs/history/pages.ts'
import { groupKey, ParentIndex } from '../../jobs/history/parent-index.ts'
import { matchesQuery, newestFirst } from '../../jobs/history/query.ts'
import { Parties } from '../../jobs/people/parties.ts'
import { EMPTY_MANDATE } from '../../jobs/projects/_mandate.ts'
import type { PeopleView } from '../../jobs/people/people.ts'
import type { UsageMeter } from '../../core/usage/view.ts'
import type { HostedView, NodeStatus, ProviderQueryResult, SwarmNode } from '../../jobs/node.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import { ServiceInvitations } from '../../jobs/invitations/invited.ts'
import { createIdentity, createVerify } from '../../network/p2p/identity.ts'
import type { PeerView } from '../../network/p2p/p2p.ts'
import { JOB, jobOf, OTHER, SELF, statusOf } from './_samples.ts'
import { NO_DATASET_RULES, NO_SECRET_RULES } from '../../jobs/_no-dataset-rules.ts'
import type { JobDataView } from '../../files/data/schema.ts'
import type { WalletView } from '../../jobs/wallet/schema.ts'
import { NO_COSTS } from '../../jobs/costs/_no-costs.ts'

const NO_MEMBERS_CHANGED = { machines: [], invitations: 0, confirmed: 0, unconfirmed: [] }

const WALLET: WalletView = {
  chain: 'local',
  currency: 'TEST',
  address: '0x01',
  token: '0x02',
  rpcHost: '127.0.0.1:8545',
  balanceMicro: 0,
  gasWei: '0',
  channels: [],
  warnings: []
}

/** The double, with what a test needs to play a job on it. */
export interface NodeDouble extends SwarmNode {
  state: {
    status: NodeStatus
    jobs: Map<string, JobView>
    peers: PeerView[]
    found: ProviderQueryResult
    receipts: ReceiptView[]
    spans: Span[]
    data: JobDataView[]
    sets: DataView[]
    events: LogEvent[]
    log: Uint8Array
    isLogComplete: boolean
    result: JobResult | undefined
    earlier: EarlierSubmission | undefined
    usage: UsageMeter[]
    hosted: HostedView[]
    forecast: Forecast
    people: PeopleView
  }
  calls: Array<[string, ...unknown[]]>
  /** Adds an event, which goes to everybody who reads events. */
  push: (event: Omit<LogEvent, 't' | 'mono' | 'node'>) => void
  /** Changes a job, and lets waiting calls look at it again. */
  change: (change: Partial<JobView>, job?: string) => void
  /** Adds text to the program's log. `isComplete` ends the log. */
  appendLog: (text: string, isComplete?: boolean) => void
  /** Called after a submission. The test plays the job from there. */
  onSubmit: (job: JobSubmission) => void | Promise<void>
  onConfirm: (accept: boolean) => void
  /** Plays a sandbox: gets the other end of each shell. */
  onAttach: (socket: Duplex, target: AttachTarget) => Promise<void> | void
  /** Plays the programs in a job: gets the other end of each connection to a port. */
  onPort: (socket: Duplex, target: PortTarget) => Promise<void> | void
  /** Plays the dashboard: gets the other end of each connection to it. */
  onDashboardConnection: (socket: Duplex) => void
  onDashboardClosed: () => void
}

export function createNodeDouble(): NodeDouble {
  const identity = createIdentity()
  const listeners = new Set<() => void>()
  const notify = () => {
    for (const listener of [...listeners]) listener()
  }
  const nextChange = (signal?: AbortSignal) =>
    new Promise<void>((resolve, reject) => {
      const onChange = () => {
        listeners.delete(onChange)
        resolve()
      }
      listeners.add(onChange)
      signal?.addEventListener(
        'abort',
        () => {
          listeners.delete(onChange)
          reject(signal.reason as Error)
        },
        { once: true }
      )
    })
  const view = (job: string): JobView => {
    const found = node.state.jobs.get(job)
    if (found === undefined) throw new NodeError(NodeErrorCode.jobUnknown, `no job ${job}`)
    return found
  }
  const node: NodeDouble = {
    peer: SELF,
    state: {
      status: statusOf(),
      jobs: new Map(),
      peers: [],
      found: { providers: [], seen: 0, matched: 0, unfit: [], failed: [] },
      receipts: [],
      spans: [],
      data: [],
      sets: [],
      events: [],
      log: new Uint8Array(),
      isLogComplete: false,
      result: undefined,
      earlier: undefined,
      usage: [],
      hosted: [],
      forecast: {},
      people: { friends: [], bans: [], invitations: [] }
    },
    calls: [],
    onSubmit: () => {},
    onConfirm: () => {},
    onAttach: () => {
      throw new NodeError(NodeErrorCode.notAttached, 'amber-newt lets nobody in')
    },
    onPort: () => {
      throw new NodeError(NodeErrorCode.noPort, 'nothing listens there')
    },
    onDashboardConnection: (socket) => socket.end(),
    onDashboardClosed: () => {},
    push(event) {
      node.state.events.push({
        t: Date.now(),
        mono: performance.now(),
        node: SELF,
        job: JOB,
        attempt: 1,
        ...event
      } as LogEvent)
      notify()
    },
    change(change, job = JOB) {
      node.state.jobs.set(job, { ...jobOf(), ...node.state.jobs.get(job), ...change })
      notify()
    },
    appendLog(text, isComplete = false) {
      node.state.log = Buffer.concat([node.state.log, Buffer.from(text)])
      node.state.isLogComplete = isComplete
      notify()
    },
    status: async () => node.state.status,
    peers: () => node.state.peers,
    async providers(needs, options) {
      node.calls.push(['providers', needs, options?.limit])
      return node.state.found
    },
    acceptPlans: async (job) => void node.calls.push(['acceptPlans', job]),
    quote: async () => [],
    timeLimit: (maxTimeMs) => ({ maxTimeMs }),
    pinImage: async (asked) => asked,
    useMaps: () => {},
    findAwaited: async (job) => await node.findJob(job),
    findNamed: async () => undefined,
    pinPackages: async (asked) => asked,
    async forecast(intended) {
      node.calls.push(['forecast', intended])
      return node.state.forecast
    },
    async submit(job) {
      node.calls.push(['submit', job])
      node.change({ output: job.output, name: job.name, nodes: job.needs.nodes, submittedAt: Date.now() })
      setImmediate(() => void node.onSubmit(job))
      return { job: JOB, archive: { sha256: 'a'.repeat(64), sizeBytes: 1234, files: 3, leftOut: [] } }
    },
    jobs: () => [...node.state.jobs.values()],
    sourcesInUse: async () => [],
    job: view,
    findJob: async (job) => view(job),
    listJobs: async (query = {}) => pageOf([...node.state.jobs.values()], query),
    preview: async () => await node.submission(''),
    matchVariables: async () => [],
    async submission(job) {
      const { earlier } = node.state
      if (earlier === undefined) throw new NodeError(NodeErrorCode.jobUnknown, `the flags of ${job} are not known`)
      return earlier
    },
    story: async (job) => ({
      view: view(job),
      events: node.state.events,
      spans: node.state.spans,
      receipts: node.state.receipts,
      data: node.state.data
    }),
    history: async () => node.state.events,
    async *logs(job, { follow = false, offset = 0, tail, signal } = {}) {
      view(job)
      const lines = Buffer.from(node.state.log).toString('latin1').split('\n')
      const start = tail === undefined ? offset : node.state.log.length - lines.slice(-tail - 1).join('\n').length
      if (tail !== undefined) yield { offset: start, bytes: Buffer.alloc(0) }
      for (let at = start; ; ) {
        const { log, isLogComplete } = node.state
        if (at < log.length) yield { offset: at, bytes: log.subarray(at) }
        at = log.length
        if (!follow || isLogComplete) return
        await nextChange(signal)
      }
    },
    async stop(job) {
      node.calls.push(['stop', job])
      node.change(
        { phase: 'ended', outcome: { cause: 'stopped', exitCode: 0, signal: '', peer: '', detail: '', lastLines: [] } },
        job
      )
    },
    async confirm(job, accept) {
      node.calls.push(['confirm', job, accept])
      node.onConfirm(accept)
    },
    async extendWait(job, waitMs) {
      node.calls.push(['extendWait', job, waitMs])
    },
    async extendTerm(job, termMs) {
      node.calls.push(['extendTerm', job, termMs])
    },
    async replaceProvider(job, provider, now) {
      node.calls.push(['replaceProvider', job, provider, now])
    },
    async wait(job, { signal } = {}) {
      while (view(job).phase !== 'ended') await nextChange(signal)
      return view(job)
    },
    async result() {
      if (node.state.result === undefined) throw new NodeError(NodeErrorCode.jobNotEnded, 'the job has not ended')
      return withVerdict(node.state.result)
    },
    async dashboard() {
      return {
        headers: { authorization: 'Bearer ray-token' },
        close: async () => node.onDashboardClosed(),
        async connect() {
          const [near, far] = duplexPair()
          node.onDashboardConnection(far)
          return near
        }
      }
    },
    async attach(_job, target) {
      const [near, far] = duplexPair()
      await node.onAttach(far, target)
      return { connection: near, provider: 'amber-newt' }
    },
    notebook: async (job) => await node.dashboard(job),
    foundWrong: () => {},
    unattestedMembers: () => [],
    nextAt: () => [],
    contestedLease: () => undefined,
    managed: {
      id: undefined,
      roll: undefined,
      accessOf: () => undefined,
      isRemoved: () => false,
      isSelfRemoved: false,
      onChange: () => () => {}
    },
    memberAdmin: {
      view: async () => ({ members: [], invitations: [], removed: [], mayBeOutdated: false }),
      decisions: () => [],
      limits: async () => ({ gpus: 2, maxTimeMs: 'none', exceptions: [], mayBeOutdated: false }),
      setLimits: async () => ({ gpus: 2, maxTimeMs: 'none', exceptions: [], confirmed: 0, unconfirmed: [] }),
      invite: () => 'swarm://member/lab#1',
      remove: async () => NO_MEMBERS_CHANGED,
      restore: async () => NO_MEMBERS_CHANGED,
      changeAdmins: async () => ({ ...NO_MEMBERS_CHANGED, kept: [], discarded: [], returning: [], leaving: [] })
    },
    networkUsage: {
      report: async (period) => ({
        ...period,
        gpuMs: 0,
        runningGpuMs: 0,
        people: [],
        machines: [],
        missing: [],
        departedTokenMachines: 0
      })
    },
    upgrade: {
      plan: async () => ({ machines: [], tokens: [], projects: [], offers: [] }),
      found: async () => '0'.repeat(32),
      follow: async () => {}
    },
    trust: { view: () => ({ newcomerMicro: 1, providers: [] }), set: () => node.trust.view() },
    async openPort(_job, target) {
      const [near, far] = duplexPair()
      await node.onPort(far, target)
      return near
    },
    invited: new ServiceInvitations({
      network: 'swarm',
      p2p: { self: identity.peer, addrs: () => ['/ip4/127.0.0.1/tcp/4001'], learn: () => {} },
      client: {
        service: async () => {
          throw new Error('it is away')
        }
      },
      isBanned: () => false,
      sign: identity.sign,
      verify: createVerify()
    }),
    maintainers: {
      pack: () => new Uint8Array([1]),
      publish: () => ({ version: 1, madeAt: 1, endsAt: 2, keepers: [], threshold: 2, seeds: [], exclusions: [] })
    },
    people: {
      get view() {
        return node.state.people
      },
      parties: new Parties({ friends: {}, removed: [], claimed: new Map() }),
      own: [],
      setOwn: () => {},
      only: '',
      checkRule: (text) => text,
      storedRule: (text) => text,
      known: [],
      findVerified: (name) => ({ name, peers: [OTHER], allow: [OTHER] }),
      yourMachines: [],
      banUserOf: (name) => ({ name, peers: [OTHER], sinceAt: 1 }),
      memberOf: () => undefined,
      defaultRule: undefined,
      relationOf: () => 'stranger',
      contacts: { mine: [], friends: {}, banned: [] },
      invite: () => 'swarm-friend-3mJr7AoUXx2Wqd',
      join: async (_text, name = 'anna') => ({ name, machines: [], sinceAt: 1 }),
      withdraw: (name) => [{ name, createdAt: 1, expiresAt: 2 }],
      removeFriend: (name) => ({ name, machines: [], sinceAt: 1 }),
      ban: (name) => ({ name, peers: [OTHER], sinceAt: 1 }),
      unban: (name) => ({ name, peers: [], sinceAt: 1 })
    },
    attestation: {
      view: { images: [], machines: [], attested: [], refused: [] },
      addImage() {},
      addMachine() {},
      remove() {}
    },
    tokens: {
      view: [],
      create: () => ({ id: 'token-0a1b2c3d', token: 'swarm-token-1', warnings: [] }),
      revoke: async (id) => ({ token: { id, mine: false, createdAt: 1, expiresAt: 2, machines: [] }, untold: [] })
    },
    ownerLink: { refused: new Promise(() => {}), view: undefined, whyNoAdmission: undefined },
    mandates: { issue: () => EMPTY_MANDATE, revoke: async () => {}, onChange: () => () => {}, adopt: async () => {} },
    facilities: {
      config: {
        dataDir: '/nowhere',
        deputies: 'off',
        deputyPorts: 'none',
        maxDeputies: 8,
        deputyMemoryMib: 768,
        deputyDiskMib: 1024
      } as Config,
      host: () => ({ privileged: undefined }),
      p2p: {
        self: '',
        outdated: new Map(),
        addrs: () => [],
        dial: async () => await Promise.reject(new Error('no peers'))
      },
      isOwnOrFriend: () => false,
      isGuest: () => false
    },
    peerServices: { open: async () => await Promise.reject(new Error('no peers')), serve: () => () => {} },
    projects: {
      view: [],
      add: () => 'swarm-project-e30',
      remove: async (name) => ({
        project: { id: OTHER, name, unitMs: 1, endsAt: 2, machines: [], createdAt: 1 },
        untold: []
      })
    },
    limit: { view: () => ({ month: '2026-12', spent: [] }), set: (limit) => ({ month: '2026-12', limit, spent: [] }) },
    costs: NO_COSTS,
    datasetRules: NO_DATASET_RULES,
    secrets: NO_SECRET_RULES,
    wallet: {
      info: undefined,
      claims: () => [],
      view: async () => WALLET,
      setup: async () => WALLET,
      claim: async () => ({ currency: 'TEST', claimedMicro: 0, paidOutMicro: 0, failures: [] }),
      withdraw: async () => ({ currency: 'TEST', returnedMicro: 0, pending: [], failures: [] }),
      send: async ({ to }) => ({ currency: 'TEST', to, sentMicro: 1, transaction: '0x03' })
    },
    volumes: {
      list: async () => ({ volumes: [], unreachable: [] }),
      remove: async () => ({ volumes: [], unreachable: [] })
    },
    audit: {
      names: async () => node.state.sets.map(({ name }) => name),
      where: async (name) => ({ name, sinceAt: 1, holders: [] }),
      forget: async () => {},
      ofJob: async () => []
    },
    data: {
      commitOf: async () => undefined,
      list: async () => ({ sets: node.state.sets, cache: { usedBytes: 0, maxBytes: 1 } }),
      async add(name, path) {
        node.calls.push(['addData', name, path])
        const set: DataView = { name, path, addedAt: 1, sizeBytes: 12, files: 1, state: 'ready', problem: '' }
        node.state.sets.push(set)
        return set
      },
      pin: async (address) => address,
      copyFiles: async () => undefined,
      resultPins: { reserve: async () => '', reserved: async () => [], once: async () => ({}) },
      pinFiles: async () => '0'.repeat(64),
      leftOut: async () => [],
      useBucketLogin: (urls, login) => void node.calls.push(['useBucketLogin', urls, login]),
      logins: () => ({ buckets: [], hubs: [], repositories: [] }),
      retainLogins: () => {},
      describe: async () => undefined,
      pinUrl: async () => ({}),
      useLogin: (image, login) => void node.calls.push(['useLogin', image, login]),
      useToken: (token, hub) => void node.calls.push(['useToken', token, hub]),
      async remove(name) {
        node.calls.push(['removeData', name])
        if (!node.state.sets.some((set) => set.name === name))
          throw new DataError(DataErrorCode.unknown, `no dataset named ${name}`)
        node.state.sets = node.state.sets.filter((set) => set.name !== name)
      }
    },
    machines: {
      list: async () => [],
      find: async () => ({
        peer: OTHER,
        relation: 'member',
        isOnline: false,
        name: 'tower',
        version: '',
        units: [],
        warnings: []
      }),
      queue: async () => ({ at: 1, machines: [], jobs: [] }),
      forget: async () => {}
    },
    bills: {
      statement: async (name, month = '2026-12') => statementOf({ month, issuer: node.peer, name, peers: [] }, []),
      statements: async (month = '2026-12') => ({ month, statements: [] }),
      check: async ({ name, totals }) => ({ name, totals, valid: true, problems: [], warnings: [] }),
      mark: async ({ name, totals }) => ({ name, totals, changed: 0 }),
      earnings: async () => ({ months: [], unpaid: [], hasTestTokens: false })
    },
    async *receipts(query) {
      node.calls.push(['receipts', query])
      yield* node.state.receipts
    },
    verifyReceipt: (bytes) => ({
      valid: bytes.length > 3,
      problems: bytes.length > 3 ? [] : ['too short'],
      receipt: node.state.receipts[0]
    }),
    provider: {
      view: () => node.state.status.provider,
      async set(patch) {
        node.calls.push(['setProvider', patch])
        node.state.status.provider.settings = { ...node.state.status.provider.settings, ...patch }
        return node.state.status.provider
      },
      pause(options) {
        node.calls.push(['pauseProvider', options])
        node.state.status.provider = { ...node.state.status.provider, closed: { by: 'pause' }, notOffered: 'paused' }
        return node.state.status.provider
      },
      resume() {
        node.calls.push(['resumeProvider'])
        const { closed: _, notOffered: __, ...open } = node.state.status.provider
        node.state.status.provider = open
        return open
      },
      async drain(options) {
        node.calls.push(['drain', options])
        return true
      },
      usage: () => node.state.usage,
      missed: async () => ({ jobs: 0, bestMicro: 0 }),
      history: async () => node.state.hosted,
      contactedHosts: async () => [],
      endJobs(which) {
        node.calls.push(['endJobs', which])
        return []
      },
      endJob: (job) => ({ ending: [job], refused: [] }),
      reclaim: async (job = '') => ({ job, ending: [] }),
      limitShutdown() {},
      async endLeases() {
        node.calls.push(['endLeases'])
        node.state.status.provider.leases = []
      }
    },
    noteEvent: (event) => node.calls.push(['noteEvent', event]),
    async *events({ job, sinceAt = Date.now(), signal } = {}) {
      for (let at = 0; ; ) {
        const event = node.state.events[at]
        if (event === undefined) {
          await nextChange(signal).catch(() => {})
          if (signal?.aborted === true) return
          continue
        }
        at++
        if (event.t >= sinceAt && (job === undefined || event.job === job)) yield event
      }
    },
    async *dumpStore() {
      yield Buffer.from('"end"\n')
    },
    metrics: async () => '# HELP swarm_lease_active\n',
    close: async () => {},
    closed: new Promise(() => {})
  }
  return node
}

/** Two connected streams: what one writes, the other reads. */
function duplexPair(): [Duplex, Duplex] {
  const make = (peer: () => Duplex): Duplex =>
    new Duplex({
      read() {},
      write(chunk, _encoding, done) {
        peer().push(chunk)
        done()
      },
      final(done) {
        peer().push(null)
        done()
      },
      destroy(error, done) {
        if (!peer().readableEnded) peer().push(null)
        done(error)
      }
    })
  const near: Duplex = make(() => far)
  const far: Duplex = make(() => near)
  return [near, far]
}

/** A page of jobs that are all in memory. */
function pageOf(jobs: readonly ListedJob[], query: HistoryQuery): HistoryPage {
  const { limit = Infinity, before, within, olderThan } = query
  if (query.totals === true) return { jobs: [], totals: new ParentIndex().totals(jobs) }
  const sorted = jobs
    .filter((job) => within?.includes(groupKey(job)) !== false)
    .filter((job) => olderThan === undefined || newestFirst(olderThan, job) < 0)
    .toSorted(newestFirst)
  const start = before === undefined ? 0 : sorted.findIndex(({ job }) => job === before) + 1
  const found = sorted.slice(start).filter((job) => matchesQuery(job, query))
  const page = found.slice(0, limit)
  const last = page.at(-1)
  return { jobs: page, ...(found.length > page.length && last !== undefined ? { next: last.job } : {}) }
}
