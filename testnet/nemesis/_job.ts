/** The job of one trial. It is detached, so that it outlives its requester's node. */
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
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
import type { Fault, FaultKind, Trial } from './_plan.ts'
import { judge, type Judgement } from './_verdict.ts'

const POLL_MS = 1000
const BACKUP_WITHIN_MS = 45_000
const REQUEST_MS = 20_000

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

  constructor(network: Network, trial: Trial) {
    this.#network = network
    this.#trial = trial
    this.#dir = mkdtempSync(join(tmpdir(), `nemesis-seed-${trial.seed}-`))
  }

  get isActive(): boolean {
    return this.#error === undefined && this.#view?.phase !== 'ended'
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
    const { seed, program, stepMs, faults } = this.#trial
    const project = join(this.#dir, 'project')
    for (const file of ['trial_steps.py', program.command[1]])
      cpSync(join(import.meta.dirname, 'programs', file), join(project, file))
    if (program.hasInbox) {
      mkdirSync(join(project, 'inbox'))
      for (let id = 0; id < program.count; id++) writeFileSync(join(project, `inbox/${id}`), `${id}\n`)
    }
    const heals = program.usesRay && faults.some(([, target]) => target === 'worker')
    this.#id = await this.#network.submit(
      this.#network.requester,
      `--name=seed-${seed}`,
      `--nodes=${program.nodes}`,
      `--min-nodes=${heals ? 1 : program.nodes}`,
      '--timeout=bids=10s',
      '--timeout=start=200s',
      `--working-dir=${project}`,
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
    const { program, reports, setup } = this.#trial
    await this.#until('all members to run', ({ phase }) => phase === 'running' && this.members.length === program.nodes)
    if (this.#view?.members.some(({ payment }) => (payment !== undefined) !== (setup === 'paid')))
      throw new Error(`the job's payment does not fit the setup '${setup}'`)
    await this.#waitForProgress(reports)
    const since = Date.now()
    const hasBackup = (): boolean => {
      // The first backup may have begun before that progress.
      const saved = Math.max(
        ...this.members.map((node) => this.#timesOf(node.dataDir, 'saving:saved', since)[1] ?? Infinity)
      )
      if (saved === Infinity) return false
      return program.nodes > 1 || this.#timesOf(this.#network.managerDataDir, 'storage:copied', saved).length > 0
    }
    // The fault comes anyway: a job that is never backed up must not pass.
    await this.#until('a backup', hasBackup, BACKUP_WITHIN_MS).catch(() =>
      this.#notes.add('no backup was seen in time')
    )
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

  async finish(): Promise<void> {
    await this.#waitForProgress(1)
    // The job can end before this command does, so its exit code says nothing.
    const { text } = await this.#network.swarm(this.#network.requester, 'job', 'exec', this.#id, '--', 'touch', 'go')
    this.#log.add(text)
    await this.#until('the end', () => false)
  }

  async outcome(): Promise<Outcome> {
    const judgement = await this.#judge().catch(
      (error: Error): Judgement => ({ verdict: 'stuck', detail: error.message, isExpected: false })
    )
    const { verdict, detail, isExpected } = judgement
    if (verdict === 'right') rmSync(this.#dir, { recursive: true })
    else this.#keepLogs()
    const { seed, name, setup } = this.#trial
    const trial = [name, setup, ...this.#faults.map((fault) => fault.join(' '))].join(', ')
    const word = verdict === 'loud' && isExpected ? 'loud, as expected' : verdict
    return {
      ...judgement,
      dir: this.#dir,
      line: `seed ${seed}: ${word} (${trial}): ${[detail, ...this.#notes].join('; ')}`
    }
  }

  async #judge(): Promise<Judgement> {
    await this.#readLog()
    if (this.#error !== undefined) throw new Error(this.#error)
    const { code, text } = await this.#network.swarm(this.#network.requester, 'job', 'wait', this.#id)
    this.#log.add(text)
    if (code === 0 && this.#faults.length < this.#trial.faults.length) throw new Error('it ended before its faults')
    return judge(this.#trial.program, {
      code,
      output: join(this.#dir, 'results'),
      starts: this.#reports('from').map(({ step }) => step),
      losses: this.#faults.filter(([, target]) => target === 'lead' || target === 'worker').length,
      lostHost: this.#faults.some(([, target]) => target === 'host'),
      lostWorker: this.#faults.some(([, target]) => target === 'worker')
    })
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
      return this.#reports('done').filter(({ at }) => at > since).length >= reports
    })
  }

  /** Also resolves when the job has ended. */
  async #until(
    what: string,
    holds: (view: JobView) => Promise<boolean> | boolean,
    timeoutMs = TIMEOUT_MS
  ): Promise<void> {
    const check = async (): Promise<boolean> => {
      const init = { signal: AbortSignal.timeout(REQUEST_MS) }
      this.#view = (await responseJson(this.#api.$get({ param: { job: this.#id } }, { init }))) as JobView
      return this.#view.phase === 'ended' || (await holds(this.#view))
    }
    await until(what, check, timeoutMs, POLL_MS)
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
