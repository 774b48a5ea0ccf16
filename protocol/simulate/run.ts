/** Runs a simulation scenario and checks its invariants (I1, I2, ... in the protocol's README). */
import { createChecker, describeViolation, type LogLine } from '../checker/checker.ts'
import { RESTART_SEARCH_MS, HEARTBEAT_EVERY_MS, STALLED_MS } from '../limits.ts'
import type { Hash } from '../messages/envelope.ts'
import { EndCause, type PeerId } from '../messages/messages.ts'
import { createRng, type Rng } from '../rng.ts'
import type { Ledger } from '../reputation/ledger.ts'
import { type ClusterReport, SimCluster } from './cluster.ts'
import { Kernel } from './kernel.ts'
import { drawLimits } from './limits/scenario.ts'
import { Network } from './network.ts'
import { type NodeExtension, unfinishedItems, SimNode } from './node.ts'
import { DoubleLeaseEvidence } from './double-leases.ts'
import { drawScenario, type NodePlan, type Scenario, TERM_MS } from './scenario.ts'
import { SyncPrograms } from './sync-programs.ts'
import { gangOf, type Job } from '../requester/job.ts'
import { runRayHead } from './ray-cluster.ts'

/**
 * How long jobs may take after all faults have ended: their term, the loss of a lead (60 s), the collection of outputs
 * (60 s), waits, backoffs, and the search for providers after a loss.
 */
const LIVENESS_MS = 600_000 + TERM_MS + 300_000 + RESTART_SEARCH_MS
/**
 * The time allowed for cleanup after the last job: how long a lease survives without its requester (10 min), plus the
 * last renewal.
 */
const CLEANUP_MS = 900_000

/** An optional addition to the simulated nodes and network, such as a payment chain. */
export interface RunExtension {
  forNode: (self: PeerId) => NodeExtension | undefined
  /** Called once all nodes are idle, before the checker ends. */
  finish: () => void
}

export interface RunContext {
  kernel: Kernel
  rng: Rng
  log: (line: LogLine) => void
  fail: (message: string) => void
}

/** How to run a scenario. */
export interface RunOptions {
  hash: Hash
  /** Whether to inject random faults. */
  faulty: boolean
  /** Used instead of the scenario that the seed generates. */
  scenario?: Scenario
  /** Keeps the event log. @default false */
  keepLog?: boolean
  extend?: (context: RunContext) => RunExtension
}

/** The result of a run. */
export interface RunReport {
  seed: number
  /** Violated invariants and expectations. Empty for a good run. */
  problems: string[]
  /** The terminal cause of each job. */
  outcomes: Record<string, EndCause | undefined>
  /** How many attempts each job had, including those that never started. */
  attempts: Record<string, number>
  /** How many members' files each job's result lists. */
  outputs: Record<string, number>
  events: number
  virtualMs: number
  crashes: number
  /** How many effects each node ran. */
  effects: Record<PeerId, number>
  /** Providers with a double-lease proof against them. */
  convicted: PeerId[]
  /** The reputation ledger of each node at the end. The state calls it `standing`. */
  ledgers: Record<PeerId, Ledger>
  /** Cluster statistics, keyed by pool. */
  clusters: Record<PeerId, ClusterReport>
  log: LogLine[]
}

/** Runs the scenario of a seed to its end and checks it. The same seed always gives the same run. */
export function simulate(seed: number, options: RunOptions): RunReport {
  const rng = createRng(seed)
  const run = new Run(options.scenario ?? scenarioOf(seed, rng, options), rng, options)
  return run.execute()
}

function scenarioOf(seed: number, rng: Rng, { faulty, hash }: RunOptions): Scenario {
  const scenario = drawScenario(seed, rng.fork('scenario'), faulty, hash)
  return faulty ? drawLimits(rng.fork('limits'), scenario) : scenario
}

class Run {
  #scenario: Scenario
  #options: RunOptions
  #kernel = new Kernel()
  #network: Network
  #nodes: SimNode[] = []
  #clusters = new Map<PeerId, SimCluster>()
  #programs = new Map<string, PeerId>()
  #sync: SyncPrograms
  #extension: RunExtension | undefined
  #problems: string[] = []
  #checker = createChecker({ complete: true })
  #log: LogLine[] = []
  #doubleLeases = new DoubleLeaseEvidence()
  /** For each job, the attempts whose program has started. */
  #starts = new Map<string, Set<number>>()

  constructor(scenario: Scenario, rng: ReturnType<typeof createRng>, options: RunOptions) {
    this.#scenario = scenario
    this.#options = options
    this.#network = new Network(this.#kernel, rng.fork('network'))
    this.#network.faults = scenario.network
    this.#sync = new SyncPrograms(this.#kernel, this.#network)
    this.#extension = options.extend?.({
      kernel: this.#kernel,
      rng: rng.fork('extension'),
      log: (line) => this.#onLogLine(line),
      fail: (message) => this.#fail(message)
    })
    for (const plan of scenario.nodes) this.#add(plan, rng)
  }

  #add(plan: NodePlan, rng: Rng): SimNode {
    const scenario = this.#scenario
    const options = this.#options
    const node = new SimNode(plan.self, {
      kernel: this.#kernel,
      network: this.#network,
      rng: rng.fork(`node ${plan.self}`),
      peer: {
        hash: options.hash,
        commitDigest: ({ body }) =>
          `${body.job}/${body.attempt}/${body.members.map((member) => member.grant.body.epoch).join()}`
      },
      settings: plan.settings,
      contacts: plan.contacts,
      world: {
        kernel: this.#kernel,
        network: this.#network,
        rng: rng.fork(`world ${plan.self}`),
        providers: (job) => this.#lookup(job),
        fail: (message) => this.#fail(message),
        programs: this.#programs,
        saveMs: plan.saveMs,
        faulty: () => options.faulty && this.#kernel.now < scenario.healAtMs,
        areApart: (a, b) => scenario.apart?.some((pair) => pair.includes(a) && pair.includes(b)) === true
      },
      skewMs: plan.skewMs,
      driftPpm: plan.driftPpm,
      freeze: scenario.seed % 5 === 0,
      cheats: plan.cheats === true,
      networkNodes: scenario.networkNodes ?? 0,
      extension: this.#extension?.forNode(plan.self),
      usesSnapshots: plan.usesSnapshots,
      onPool: (action) => this.#clusters.get(plan.self)?.act(action),
      log: (line) => this.#onLogLine(line),
      fail: (message) => this.#fail(message)
    })
    this.#nodes.push(node)
    if (plan.cluster === undefined) return node
    const cluster = new SimCluster(node, plan, plan.cluster, {
      kernel: this.#kernel,
      network: this.#network,
      spawn: (provider) => this.#add(provider, rng),
      remove: (provider) => this.#remove(provider),
      fail: (message) => this.#fail(message)
    })
    this.#clusters.set(plan.self, cluster)
    return node
  }

  #remove(node: SimNode): void {
    node.crash(Infinity)
    this.#network.nodes.delete(node.self)
    this.#nodes = this.#nodes.filter((each) => each !== node)
  }

  execute(): RunReport {
    const { healAtMs } = this.#scenario
    let report: RunReport | undefined
    this.#schedule()
    try {
      this.#kernel.runUntil(healAtMs)
      this.#network.heal()
      this.#kernel.runUntil(healAtMs + LIVENESS_MS, () => this.#jobsEnded())
      if (this.#jobsEnded()) this.#kernel.runUntil(this.#kernel.now + CLEANUP_MS, () => this.#isIdle())
      this.#checkEndState()
      // Take the report first, because an extension may keep running until the jobs are removed from the state.
      report = this.#report()
      this.#extension?.finish()
    } catch (error) {
      this.#fail(error instanceof Error ? (error.stack ?? error.message) : String(error))
    }
    for (const found of this.#checker.end()) this.#fail(describeViolation(found))
    return { ...(report ?? this.#report()), problems: this.#problems, log: this.#log }
  }

  #schedule(): void {
    for (const node of this.#nodes) this.#kernel.after(0, () => node.start())
    for (const plan of this.#scenario.jobs) {
      this.#kernel.after(plan.atMs, () => this.#submit(plan))
      if (plan.stopAtMs !== undefined) {
        this.#kernel.after(plan.stopAtMs, () =>
          this.#node(plan.requester).input({ type: 'command', command: { type: 'stopJob', job: plan.job } })
        )
      }
    }
    for (const fault of this.#scenario.faults) this.#scheduleFault(fault)
  }

  /** Submits the job, and retries if the node is down or crashed before it journalled the job. */
  #submit(plan: Scenario['jobs'][number]): void {
    const node = this.#node(plan.requester)
    if (!node.up) {
      this.#kernel.after(500, () => this.#submit(plan))
      return
    }
    const { job, trace, spec } = plan
    node.input({ type: 'command', command: { type: 'submitJob', job, trace, spec } })
    const check = (): void => {
      if (!node.up || node.state.requester.jobs[job] === undefined) this.#submit(plan)
      else if (!node.settled) this.#kernel.after(500, check)
    }
    this.#kernel.after(50, check)
  }

  #scheduleFault(fault: Scenario['faults'][number]): void {
    switch (fault.type) {
      case 'crash':
        this.#kernel.after(fault.atMs, () => {
          const witnesses = this.#nodes.filter(({ self }) => fault.isNoticed && this.#network.reaches(self, fault.peer))
          this.#node(fault.peer).crash(fault.downMs)
          for (const node of witnesses)
            this.#kernel.after(1_000, () =>
              node.input({ type: 'report', report: { type: 'peerGone', peer: fault.peer } })
            )
        })
        return undefined
      case 'restore':
        this.#kernel.after(fault.atMs, () => this.#node(fault.peer).restore(fault))
        return undefined
      case 'crashAtEffect':
        this.#node(fault.peer).crashAtEffects.set(fault.effect, fault.downMs)
        return undefined
      case 'cut':
        this.#kernel.after(fault.atMs, () => this.#network.cut(fault.from, fault.to, fault.forMs))
        return undefined
      case 'slowDisk':
        this.#kernel.after(fault.atMs, () => this.#node(fault.peer).slowDisk(fault))
        return undefined
      case 'clockJump':
        this.#kernel.after(fault.atMs, () => this.#node(fault.peer).shiftClock(fault.byMs))
        return undefined
      case 'suspend':
        this.#kernel.after(fault.atMs, () => {
          this.#isolate(fault.peer, fault.forMs + fault.offlineMs)
          this.#node(fault.peer).suspend(fault)
        })
        return undefined
      case 'starve':
        this.#kernel.after(fault.atMs, () => this.#node(fault.peer).starve(fault.forMs))
        for (let ms = STALLED_MS; ms < fault.forMs; ms += HEARTBEAT_EVERY_MS)
          for (const { self } of this.#scenario.nodes.filter((node) => node.self !== fault.peer))
            this.#kernel.after(fault.atMs + ms, () =>
              this.#node(self).input({ type: 'report', report: { type: 'peerSlow', peer: fault.peer } })
            )
        return undefined
      case 'contacts':
        this.#kernel.after(fault.atMs, () => this.#node(fault.peer).setContacts(fault.contacts))
        return undefined
      case 'reclaim':
      case 'extendTerm':
      case 'endLeases': {
        const { atMs, peer, ...fields } = fault
        const command = { cause: EndCause.stopped, ...fields }
        this.#kernel.after(atMs, () => this.#node(peer).input({ type: 'command', command }))
        return undefined
      }
      case 'rank':
        this.#kernel.after(fault.atMs, () => this.#injectRankFault(fault))
        return undefined
      // This fault waits for the start of the program (`#onLogLine`).
      case 'loseMember':
        return undefined
    }
  }

  #injectRankFault({ rank, how, forMs }: Extract<Scenario['faults'][number], { type: 'rank' }>): void {
    const peer = this.#sync.peerAt(rank)
    const [plan] = this.#scenario.jobs
    if (peer === undefined || plan === undefined) return
    if (how === 'crash') return this.#node(peer).crash(forMs)
    if (how === 'cut') return this.#isolate(peer, forMs)
    if (how === 'takeBack')
      return this.#node(peer).input({ type: 'command', command: { type: 'endLeases', cause: EndCause.withdrawn } })
    if (how !== 'replace' && how !== 'replaceNow') return this.#sync.inject(peer, how)
    const command = { type: 'replaceMember', job: plan.job, peer, now: how === 'replaceNow' } as const
    this.#node(plan.requester).input({ type: 'command', command })
  }

  /**
   * Checks that a successful training job has its weights. A missing output of a member that is not lost is allowed:
   * the node reports it, as for any job.
   */
  #checkWeights(job: Job): void {
    const { members = [], lost = {} } = gangOf(job) ?? {}
    if (job.outcome?.cause !== EndCause.succeeded) return
    const arrived = job.result?.outputs.filter(({ peer }) => !job.missing.some((each) => each.peer === peer)) ?? []
    const holders = [...arrived, ...members.slice(0, 1).filter(({ peer }) => lost[peer] === undefined)]
    if (!holders.some(({ peer }) => this.#sync.weights.has(`${job.job}/${job.attempt} ${peer}`)))
      this.#fail(`I6 ${job.job} succeeded without its weights`)
  }

  #jobsEnded(): boolean {
    return (
      this.#scenario.jobs.every((plan) => this.#jobOf(plan)?.state === 'ended') && this.#nodes.every((node) => node.up)
    )
  }

  #isIdle(): boolean {
    if ([...this.#clusters.values()].some(({ isEmpty }) => !isEmpty)) return false
    return this.#nodes.every(
      (node) => node.settled && node.world.remains.length === 0 && unfinishedItems(node).length === 0
    )
  }

  #checkEndState(): void {
    for (const plan of this.#scenario.jobs) {
      const job = this.#jobOf(plan)
      if (job?.state !== 'ended')
        this.#fail(`I5 ${plan.job} of ${plan.requester} is ${job?.state ?? 'gone'} ${LIVENESS_MS} ms after the healing`)
      else if (plan.spec.needs.sync !== undefined) this.#checkWeights(job)
      else if (!this.#options.faulty && plan.mayEndEarly !== true) this.#checkFaultlessOutcome(plan, job.outcome?.cause)
    }
    if (!this.#jobsEnded()) return
    for (const [pool, { isEmpty }] of this.#clusters) if (!isEmpty) this.#fail(`I15 ${pool} has leaked a provider`)
    for (const node of this.#nodes) {
      if (node.world.remains.length > 0) this.#fail(`I10 ${node.self}: ${node.world.remains.join()} is left`)
      for (const item of unfinishedItems(node))
        this.#fail(`I5 ${node.self}: ${item} ${CLEANUP_MS} ms after the last job`)
    }
  }

  #checkFaultlessOutcome(plan: Scenario['jobs'][number], cause: EndCause | undefined): void {
    const expected = plan.spec.command[1] === '0' || plan.spec.dryRun ? EndCause.succeeded : EndCause.failed
    const missing = this.#jobOf(plan)?.missing.length ?? 0
    if (missing > 0) this.#fail(`without faults ${missing} files of ${plan.job} are missing`)
    if (cause !== expected) this.#fail(`without faults ${plan.job} ended ${cause}, not ${expected}`)
  }

  #jobOf(plan: Scenario['jobs'][number]) {
    return this.#node(plan.requester).state.requester.jobs[plan.job]
  }

  #node(peer: PeerId): SimNode {
    return this.#nodes.find((node) => node.self === peer) as SimNode
  }

  #lookup(job: string): PeerId[] {
    if (this.#hiddenFrom(job).length > 0) this.#fail(`I13 a lookup shows ${job} to DHT servers`)
    return this.#scenario.nodes.filter((node) => node.settings.offering).map((node) => node.self)
  }

  #hiddenFrom(job: string | undefined): PeerId[] {
    return this.#scenario.jobs.find((plan) => plan.job === job)?.hiddenFrom ?? []
  }

  #onLogLine(line: LogLine): void {
    if (line.event === 'message:received' && this.#hiddenFrom(line.job).includes(line.node))
      this.#fail(`I13 ${line.node} is excluded from ${line.job}, and got a ${String(line['type'])}`)
    this.#checker.see(line)
    if (line.event === 'receipt:disputed')
      this.#fail(`I14 ${line.node} disputes an honest receipt: ${String(line['reason'])}`)
    if (line.event === 'program:started') this.#noteStart(line)
    if (/^(hold|lease|gang):/.test(line.event))
      for (const cluster of this.#clusters.values()) cluster.onChange(line.node)
    this.#doubleLeases.observe(line, this.#node(line.node).state)
    if (this.#options.keepLog === true) this.#log.push(line)
  }

  /** Schedules the planned loss of a member once the program has started. No member is lost after `healAtMs`. */
  #noteStart({ node, job = '', attempt = 0 }: LogLine): void {
    this.#sync.start(this.#node(node), `${job}/${attempt}`)
    const gang = this.#node(node).state.provider.table.gangs[`${job}/${attempt}`]
    if (gang === undefined) return
    const plan = this.#scenario.jobs.find((each) => each.job === job)
    if (plan !== undefined && gang.commit.maxNodes !== undefined) {
      const head = {
        kernel: this.#kernel,
        lead: this.#node(node),
        lease: gang.lease,
        plan,
        fail: this.#fail.bind(this)
      }
      this.#kernel.after(0, () => runRayHead(head))
    }
    const peers = gang.commit.members.map(({ peer }) => peer)
    for (const pair of this.#scenario.apart ?? [])
      if (pair.every((peer) => peers.includes(peer)))
        this.#fail(`I7 ${job}/${attempt} started although ${pair.join(' and ')} are not joined`)
    const starts = (this.#starts.get(job) ?? new Set()).add(attempt)
    this.#starts.set(job, starts)
    for (const fault of this.#scenario.faults) {
      if (fault.type !== 'loseMember' || fault.job !== job || fault.start !== starts.size) continue
      const other = gang.commit.members.find(({ peer }) => peer !== node)?.peer
      const victim = fault.role === 'driver' ? node : other
      if (victim === undefined) continue
      this.#kernel.after(fault.afterMs, () => {
        if (this.#kernel.now > this.#scenario.healAtMs) return
        if (fault.how === 'crash') return this.#node(victim).crash(fault.downMs)
        this.#isolate(victim, fault.downMs)
      })
    }
  }

  #isolate(peer: PeerId, forMs: number): void {
    const rest = this.#nodes.map(({ self }) => self).filter((self) => self !== peer)
    this.#network.cut([peer], rest, forMs)
    this.#network.cut(rest, [peer], forMs)
  }

  #fail(message: string): void {
    if (this.#problems.length < 20) this.#problems.push(`${Math.round(this.#kernel.now)} ms: ${message}`)
  }

  #report(): RunReport {
    return {
      seed: this.#scenario.seed,
      problems: this.#problems,
      outcomes: Object.fromEntries(this.#scenario.jobs.map((plan) => [plan.job, this.#jobOf(plan)?.outcome?.cause])),
      attempts: Object.fromEntries(this.#scenario.jobs.map((plan) => [plan.job, this.#jobOf(plan)?.attempt ?? 0])),
      outputs: Object.fromEntries(
        this.#scenario.jobs.map((plan) => [plan.job, this.#jobOf(plan)?.result?.outputs.length ?? 0])
      ),
      events: this.#kernel.events,
      virtualMs: this.#kernel.now,
      crashes: this.#nodes.reduce((sum, node) => sum + node.crashes, 0),
      effects: Object.fromEntries(this.#nodes.map((node) => [node.self, node.effectsRun])),
      convicted: [...this.#doubleLeases.broken],
      ledgers: Object.fromEntries(this.#nodes.map((node) => [node.self, node.state.standing])),
      clusters: Object.fromEntries([...this.#clusters].map(([pool, { report }]) => [pool, report])),
      log: this.#log
    }
  }
}
