/** The job of one trial. It is detached, so that it outlives its requester's node. */
import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { apiClient, responseJson } from '../../node/app/http/client.ts'
import { socketPath } from '../../node/app/http/socket.ts'
import type { JobView } from '../../node/jobs/job.ts'
import { TIMEOUT_MS } from '../local/_running.ts'
import { eventLines } from '../local/history.ts'
import type { NodePlan } from '../local/plan.ts'
import { until } from '../local/process.ts'
import type { Network } from './_network.ts'
import { describeTrial, type Fault, type FaultKind, type Trial } from './_plan.ts'
import { writeProject } from './_programs.ts'
import { judge, type Judgement } from './_verdict.ts'

const POLL_MS = 1000
const BACKUP_WITHIN_MS = 45_000
/** The first backup of a job without `--min-nodes` is due after a minute. Any backup waits that long for open files. */
const LATE_BACKUP_WITHIN_MS = 180_000
/** Far less than the timeout of a start, which would end the attempt anyway. */
const NOTICED_WITHIN_MS = 75_000
const LEASE_POLL_MS = 100
const REQUEST_MS = 20_000
/** Some programs report only every few steps. */
const ALMOST_ALL = 0.99

export interface Outcome extends Judgement {
  line: string
  /** Has the logs and results, and exists unless the trial was right. */
  dir: string
}

export class TrialJob {
  readonly #network: Network
  readonly #trial: Trial
  readonly #dir: string
  readonly #faults: Fault[] = []
  readonly #notes = new Set<string>()
  /** The lines of all attempts. */
  readonly #log = new Set<string>()
  #id = ''
  #view: JobView | undefined
  #error: string | undefined
  /** The exit code of the job that has lost its provider. */
  #lostCode = 123
  /** Set if a rerun's trial has ended before its second job. */
  #early: Judgement | undefined

  constructor(network: Network, trial: Trial) {
    this.#network = network
    this.#trial = trial
    this.#dir = mkdtempSync(join(tmpdir(), `nemesis-seed-${trial.seed}-`))
    writeProject(this.#project, trial.program)
  }

  get #project(): string {
    return join(this.#dir, 'project')
  }

  get isActive(): boolean {
    return this.#error === undefined && this.#view?.phase !== 'ended'
  }

  get awaitsRerun(): boolean {
    return this.#error === undefined && this.#early === undefined
  }

  /** The lead comes first. */
  get members(): NodePlan[] {
    return (this.#view?.members ?? [])
      .filter(({ lost, added }) => lost === undefined && (added ?? 'joined') === 'joined')
      .toSorted((a, b) => Number(b.roles.includes('driver')) - Number(a.roles.includes('driver')))
      .map(({ name }) => this.#network.testnet.node(name))
  }

  giveUp(error: unknown): void {
    this.#error ??= String(error)
  }

  async submit(): Promise<void> {
    const { seed, program, stepMs, faults, rerun } = this.#trial
    this.#view = undefined
    const heals = program.usesRay && faults.some(([, target]) => target === 'worker')
    this.#id = await this.#network.submit(
      this.#network.requester,
      `--name=seed-${seed}`,
      `--nodes=${program.nodes}`,
      // With `--output`, only `--in-place` applies a result.
      rerun ? '--in-place' : `--min-nodes=${heals ? 1 : program.nodes}`,
      '--timeout=bids=10s',
      '--timeout=start=200s',
      `--working-dir=${this.#project}`,
      `--output=${join(this.#dir, 'results')}`,
      `--env=NEMESIS_COUNT=${program.count}`,
      `--env=NEMESIS_STEP_S=${stepMs / 1000}`,
      ...(program.requirements ? [`--requirements=${program.requirements}`] : []),
      ...program.flags,
      '--',
      ...program.command
    )
  }

  /** Waits until the program has made new progress, and a second machine has it. */
  async waitForBackup(): Promise<void> {
    const { program, reports, setup, rerun } = this.#trial
    await this.#until('all members to run', ({ phase }) => phase === 'running' && this.members.length === program.nodes)
    if (this.#view?.members.some(({ payment }) => (payment !== undefined) !== (setup === 'paid')))
      throw new Error(`the job's payment does not fit the setup '${setup}'`)
    await this.#waitForProgress(reports)
    if (rerun === 'back at once' || program.outgrowsBackup) return
    const since = Date.now()
    // The first backup may have begun before that progress, but not a default one, which comes much later.
    const needed = rerun ? 0 : 1
    const hasBackup = (): boolean => {
      const saved = Math.max(
        ...this.members.map((node) => this.#timesOf(node.dataDir, 'saving:saved', since)[needed] ?? Infinity)
      )
      if (saved === Infinity) return false
      const membersHoldIt = program.nodes > 1 && rerun === undefined
      return membersHoldIt || this.#timesOf(this.#network.managerDataDir, 'storage:copied', saved).length > 0
    }
    // The fault comes anyway: a job that is never backed up must not pass.
    const withinMs = rerun || program.delaysBackups ? LATE_BACKUP_WITHIN_MS : BACKUP_WITHIN_MS
    await this.#until('a backup', hasBackup, withinMs).catch(() => this.#notes.add('no backup was seen in time'))
  }

  /** Swarm chooses each job's lead, so the jobs of a round can lose different roles. */
  recordFault(kind: FaultKind, victim: NodePlan): void {
    if (victim.role === 'requester') this.#faults.push([kind, victim === this.#network.host ? 'host' : 'requester'])
    else if (this.members.includes(victim)) this.#faults.push([kind, victim === this.members[0] ? 'lead' : 'worker'])
    else this.giveUp(`it does not run on ${victim.name}, which has the fault`)
  }

  async waitUntilOff(victim: NodePlan): Promise<void> {
    await this.#until(
      `a run without ${victim.name}`,
      ({ phase }) => phase === 'running' && !this.members.includes(victim)
    )
  }

  /** Resolves as soon as a provider has leased the next attempt, which is before it has restored the files. */
  async waitForLease(since: number): Promise<void> {
    await until('a new lease', () => this.#isLeased(since), TIMEOUT_MS, LEASE_POLL_MS)
  }

  #isLeased(since: number): boolean {
    return this.#timesOf(this.#network.managerDataDir, 'job:leased', since).length > 0
  }

  async outliveSuccessor(kind: FaultKind, successor: NodePlan, since: number): Promise<void> {
    this.#faults.push([kind, 'successor'])
    // After a Commit without an answer, the protocol waits for the timeout of a start.
    if (!this.#isLeased(since)) return void this.#notes.add('the successor had not leased it yet')
    await this.#until(`giving up ${successor.name}`, () => !this.members.includes(successor), NOTICED_WITHIN_MS)
  }

  async cancel(): Promise<void> {
    this.#lostCode = 124
    await this.#command('cancel', this.#id)
  }

  async waitForEnd(): Promise<void> {
    await this.#until('the end', () => false)
  }

  /** Waits until a provider that has come back has delivered the files of the ended job. */
  async waitForFiles(): Promise<void> {
    await until('the files', async () => (await this.#readView()).mayGetFiles !== true, TIMEOUT_MS, POLL_MS)
  }

  /** Does what the user of a failed job does. If a file is not applied, she knows not to repeat the command. */
  async applyResult(): Promise<void> {
    await this.#readLog()
    const { code } = await this.#command('job', 'wait', this.#id)
    if (code === 0) this.#early = { verdict: 'wrong', detail: 'exit 0 after the crash', isExpected: false }
    else if (code !== this.#lostCode) throw new Error(`the crash ended it with ${code} instead of ${this.#lostCode}`)
    const { text } = await this.#command('job', 'apply', this.#id, '--yes')
    const refusal = /^not applied.*/m.exec(text)?.[0]
    if (refusal !== undefined) this.#early ??= { verdict: 'loud', detail: refusal, isExpected: false }
  }

  /** No fault follows, so the program may hurry. */
  async rerun(): Promise<void> {
    writeFileSync(join(this.#project, 'go'), '')
    await this.submit()
    await this.waitForEnd()
  }

  async finish(): Promise<void> {
    await this.#waitForProgress(1)
    // The job can end before this command does, so its exit code says nothing.
    await this.#command('job', 'exec', this.#id, '--', 'touch', 'go')
    await this.waitForEnd()
  }

  async outcome(): Promise<Outcome> {
    const judgement = await this.#judge().catch(
      (error: Error): Judgement => ({ verdict: 'stuck', detail: error.message, isExpected: false })
    )
    const { verdict, detail, isExpected } = judgement
    if (verdict === 'right') rmSync(this.#dir, { recursive: true })
    else this.#keepLogs()
    const trial = describeTrial(this.#trial, this.#faults)
    const word = verdict === 'loud' && isExpected ? 'loud, as expected' : verdict
    return {
      ...judgement,
      dir: this.#dir,
      line: `seed ${this.#trial.seed}: ${word} (${trial}): ${[detail, ...this.#notes].join('; ')}`
    }
  }

  async #judge(): Promise<Judgement> {
    await this.#readLog()
    if (this.#error !== undefined) throw new Error(this.#error)
    if (this.#early !== undefined) return this.#early
    const { code } = await this.#command('job', 'wait', this.#id)
    if (code === 0 && this.#faults.length < this.#trial.faults.length) throw new Error('it ended before its faults')
    return judge(this.#trial.program, {
      code,
      output: this.#trial.rerun ? this.#project : join(this.#dir, 'results'),
      starts: this.#reports('from').map(({ step }) => step),
      faults: this.#faults
    })
  }

  async #command(...args: string[]): Promise<{ code: number; text: string }> {
    const { code, text } = await this.#network.swarm(this.#network.requester, ...args)
    this.#log.add(`$ swarm ${args.join(' ')}\n${text}\nexit ${code}`)
    return { code, text }
  }

  #keepLogs(): void {
    writeFileSync(join(this.#dir, 'output.log'), [...this.#log, ''].join('\n'))
    writeFileSync(join(this.#dir, 'job.json'), JSON.stringify(this.#view ?? {}, undefined, 2))
    const { testnet, host, managerDataDir } = this.#network
    const deputies = host === undefined ? [] : [{ name: 'deputy', dataDir: managerDataDir }]
    for (const { name, dataDir } of [...testnet.nodes, ...deputies])
      for (const file of ['events.ndjson', 'node.log'].filter((each) => existsSync(join(dataDir, each))))
        cpSync(join(dataDir, file), join(this.#dir, 'nodes', name, file))
    this.#notes.add(`see ${this.#dir}`)
  }

  async #waitForProgress(reports: number): Promise<void> {
    const since = Date.now()
    await this.#until('progress', async () => {
      await this.#readLog()
      const done = this.#reports('done')
      // While slower jobs of its round restart, a program can reach its last step, where it waits.
      const isAtEnd = done.some(({ step }) => step >= ALMOST_ALL * this.#trial.program.count)
      return isAtEnd || done.filter(({ at }) => at > since).length >= reports
    })
  }

  /** Also resolves when the job has ended. */
  async #until(
    what: string,
    holds: (view: JobView) => Promise<boolean> | boolean,
    timeoutMs = TIMEOUT_MS
  ): Promise<void> {
    const check = async (): Promise<boolean> => {
      const view = await this.#readView()
      return view.phase === 'ended' || (await holds(view))
    }
    await until(what, check, timeoutMs, POLL_MS)
  }

  async #readView(): Promise<JobView> {
    const init = { signal: AbortSignal.timeout(REQUEST_MS) }
    this.#view = (await responseJson(this.#api.$get({ param: { job: this.#id } }, { init }))) as JobView
    return this.#view
  }

  get #api() {
    return apiClient(socketPath(this.#network.managerDataDir)).jobs[':job']
  }

  async #readLog(): Promise<void> {
    const init = { signal: AbortSignal.timeout(REQUEST_MS) }
    const request = this.#api.logs.$get({ param: { job: this.#id }, query: { follow: 'false' } }, { init })
    // The provider may be unreachable just now.
    const text = await request.then((response) => response.text()).catch(() => '')
    for (const line of text.split('\n').slice(0, -1)) this.#log.add(line)
  }

  #reports(word: 'from' | 'done'): Array<{ step: number; at: number }> {
    const matches = [...this.#log].join('\n').matchAll(new RegExp(`nemesis: ${word} (\\d+) at (\\d{13})`, 'g'))
    const steps = new Map([...matches].map(([, step, at]) => [Number(at), Number(step)]))
    return [...steps].map(([at, step]) => ({ step, at }))
  }

  #timesOf(dataDir: string, name: string, since: number): number[] {
    return eventLines(dataDir)
      .filter(({ event, job, t }) => event === name && job === this.#id && t > since)
      .map(({ t }) => t)
  }
}
