/**
 * Runs the program of a lease on this member, with its variables and its log. With `--per-node` the lead
 * (`info().driver`) also merges the logs of all members. `Driver` is Ray's term for the program's process.
 */
import { randomUUID } from 'node:crypto'
import { appendFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { Feature, isStrict } from '../../../../protocol/fit/features.ts'
import { isGpu } from '../../../../protocol/fit/units.ts'
import type { Effect } from '../../../../protocol/effects.ts'
import { EndCause, type Outcome, type PeerId, ReasonCode } from '../../../../protocol/messages/messages.ts'
import { isStartupSafeEnv, type Driver, type DriverExit, type DriverOptions } from '../../runtime/driver.ts'
import type { RayNode } from '../../runtime/lease.ts'
import type { TransferClient } from '../../../files/transfer/client.ts'
import { isTransient, TransferError } from '../../../files/transfer/errors.ts'
import { LiveLog } from '../../../files/logs/live-log.ts'
import { STDOUT_MARK } from '../../../files/logs/log-marks.ts'
import { limitsOfUnits } from '../../sandbox/limits.ts'
import { withLibraryVariables } from '../../../core/library-variables.ts'
import { DIFFERENCE_NOTE, INPUT_NOTE, NOTE } from '../../../files/transfer/log-notes.ts'
import { HEAD_ADDRESS } from '../../../network/wireguard/mesh.ts'
import type { JobVolume } from '../../../../protocol/market/volumes.ts'
import { isMapWorker } from '../../image/map-worker.ts'
import { withHub } from '../../sandbox/hub-variables.ts'
import { withProjectPaths } from '../../sandbox/start-dir.ts'
import { withZoneRule } from '../../sandbox/time-zone.ts'
import { withDirectHosts } from '../direct-hosts.ts'
import type { LeaseContext } from './context.ts'
import type { LeaseFiles } from './files.ts'
import type { LeaseImage } from './image.ts'
import { feedInput } from '../../runtime/input.ts'
import type { LeaseMpi } from '../../mpi/launch.ts'
import type { LeaseNetwork } from './network.ts'
import { RankLogs } from '../../runtime/rank-logs.ts'
import {
  decodeFields,
  NODE_ONLY,
  type PrivateFields,
  Reserved,
  type Setup,
  withLocalPaths,
  withoutVariables,
  withRootedPaths
} from '../private-fields.ts'
import { hostNames } from '../names.ts'
import { rankVariables, syncVariables } from '../rank-variables.ts'
import { Watchdog } from '../../../files/job-api/watchdog.ts'

/**
 * The exit code reported for a program killed by a signal. Shells use 128 plus the signal number, which is 9 for
 * SIGKILL.
 */
const KILLED_EXIT_CODE = 137

/** Why a program that exited with 0 did not run as it would have locally. */
type Difference = Required<Pick<Outcome, 'reasonCode' | 'detail'>>
const DIFFERS_EXIT_CODE = 125

const UNFINISHED_BACKGROUND: Difference = {
  reasonCode: ReasonCode.background,
  detail:
    'idle background processes were stopped; end the script with `wait` for those that have work, and `kill` the others'
}

/** The initial and maximum delay of the exponential backoff for fetching the program's variables. */
const RETRY_MS = 100
const MAX_RETRY_MS = 5000

type StartProgram = Extract<Effect, { type: 'startProgram' }>
type SetUp = (logFile: string) => Promise<Outcome | undefined>
/** The job's command, and with `--per-node` the rank of this member's process. */
type Execution = Pick<StartProgram, 'command'> & { rank: number | undefined }

export interface LeaseProgramOptions
  extends Pick<
    LeaseContext,
    'self' | 'effect' | 'info' | 'isAheadOfRay' | 'jobIdEnv' | 'signal' | 'emit' | 'timeStep' | 'root'
  > {
  ray: Pick<RayNode, 'startDriver'>
  client: Pick<TransferClient, 'fetchEnv' | 'followLog' | 'readInput'>
  /** See `Privileged.awaitsInput`. */
  awaitsInput: () => Promise<boolean>
  files: LeaseFiles
  /** Whether the sandbox can give a job its user's paths. */
  canMountPaths?: boolean
  image: Pick<LeaseImage, 'settings'>
  network: Pick<LeaseNetwork, 'members' | 'peerAt'>
  mpi?: Pick<LeaseMpi, 'withVariables' | 'command'>
  /** Runs after the program, and can still add to its log. */
  onExit?: () => Promise<void>
  /** Called with the last lines of another member's process. */
  onLastLines: (peer: PeerId, lastLines: string[]) => void
}

/** The program of one lease. Call `run` once. */
export class LeaseProgram {
  readonly watchdog = new Watchdog()
  /** The job's own HOME, once `variables` has resolved. */
  home: string | undefined
  /** The working directory below `/work`, likewise. */
  subdir = ''
  /** Whether the job has turned off the download and backup of `~/ray_results`, likewise. */
  leavesRayResults = false
  #options: LeaseProgramOptions
  #env: Promise<Record<string, string>> | undefined
  #extraEnv: Record<string, string> = {}
  #driver: Driver | undefined
  /** The log served to peers. With `--per-node`, the lead serves the merged log, and other members their own. */
  #log: LiveLog | undefined
  #localLog: LiveLog | undefined
  #rankLogs: RankLogs | undefined
  #lostPeers = new Set<PeerId>()
  #merging: Promise<void> | undefined
  /** With `--per-node`, this member's rank. */
  #rank: number | undefined
  #hasHandledStop = false
  #hasSucceeded = false
  #missingInput: Difference | undefined
  /** The prestarted process, if any. */
  #prestarted: Promise<Driver | undefined> | undefined

  constructor(options: LeaseProgramOptions) {
    this.#options = options
    // Disable the watchdog on a stop, so that the program gets its whole grace period.
    options.signal.addEventListener('abort', () => this.watchdog.close(), { once: true })
  }

  get log(): LiveLog | undefined {
    return this.#log
  }

  /** Whether the setup script is over, and the program has been started. */
  get hasStarted(): boolean {
    return this.#driver !== undefined
  }

  /** Whether this member has the log of the whole program, and not only that of its own rank. */
  get hasWholeLog(): boolean {
    return (
      this.#log !== undefined &&
      (this.#log !== this.#localLog || this.#localLog.file === this.#options.files.programLog)
    )
  }

  /** See `DriverExit.hasHandledStop`. */
  get hasHandledStop(): boolean {
    return this.#hasHandledStop
  }

  /** Fetches the program's variables, which stay in memory. */
  async fetchEnv(): Promise<Record<string, string>> {
    const { root, canMountPaths } = this.#options
    const all = await this.#fetchAll()
    const env = withZoneRule(this.#withLibraryVariables(all).env, decodeFields(all).zoneRule)
    return withoutVariables(withRootedPaths(withLocalPaths(env, canMountPaths), root), NODE_ONLY)
  }

  async volumes(): Promise<JobVolume[]> {
    return decodeFields(await this.#fetchAll()).volumes
  }

  async fields(): Promise<PrivateFields> {
    return decodeFields(await this.#fetchAll())
  }

  async setup(): Promise<Setup> {
    return decodeFields(await this.#fetchAll()).setup
  }

  #withLibraryVariables(all: Record<string, string>): ReturnType<typeof withLibraryVariables> {
    const { cpus, slot } = limitsOfUnits(this.#options.effect)
    return withLibraryVariables(all, decodeFields(all).libraryVariables, slot?.threads ?? cpus)
  }

  #fetchAll(): Promise<Record<string, string>> {
    this.#env ??= this.#fetchEnvWithRetry().then((all) => {
      const { files } = this.#options
      files.marksNotes = decodeFields(all).marksStderr
      for (const note of this.#withLibraryVariables(all).notes) files.notes.push(NOTE + note)
      return all
    })
    this.#env.catch(() => {})
    return this.#env
  }

  /** The program's variables as its processes receive them. Call it only once the members are known. */
  async variables(): Promise<Record<string, string>> {
    const env = await this.fetchEnv()
    this.home = env['HOME']
    this.subdir = decodeFields(env).subdir
    this.leavesRayResults = env['SWARM_RAY_RESULTS'] === '0'
    const { network, effect } = this.#options
    // A proxy cannot reach the members.
    const hosts = hostNames(network.members, effect).flatMap(({ address, names }) => [address, ...names])
    const hasInternet = effect.egress === 'internet'
    // The `uv` wrapper reads it.
    return withDirectHosts(withHub(hasInternet ? { ...env, SWARM_HAS_INTERNET: '1' } : env, hasInternet), hosts)
  }

  /**
   * Retries until the requester responds, since congestion, a lost relay or an address change can reset any stream. The
   * attempt's deadline bounds the loop: it ends the lease, which aborts the signal.
   */
  async #fetchEnvWithRetry(): Promise<Record<string, string>> {
    const { self, client, effect, signal } = this.#options
    for (let backoffMs = RETRY_MS; ; backoffMs = Math.min(2 * backoffMs, MAX_RETRY_MS)) {
      try {
        return await client.fetchEnv(effect.requester, effect.job, effect.attempt, signal)
      } catch (error) {
        const isFinal = effect.requester === self || (error instanceof TransferError && !isTransient(error))
        if (signal.aborted || isFinal) throw error
        await delay(backoffMs, undefined, { signal })
      }
    }
  }

  /**
   * Prestarts a script that the job's requirements installed, while Ray starts. The process runs the script's imports,
   * then waits for `run`.
   */
  startAhead(command: string[], isRank: boolean): void {
    const { network, self } = this.#options
    const rank = isRank ? network.members.find(({ peer }) => peer === self)?.rank : undefined
    // If this fails, `run` starts the program, fails too and reports the reason.
    this.#prestarted ??= this.#prestart({ command, rank }).catch(() => undefined)
  }

  async #prestart(execution: Execution): Promise<Driver | undefined> {
    if (!isStartupSafeEnv(await this.fetchEnv()) || (await this.fields()).stdin === 'file') return undefined
    await this.#options.files.beginLog(this.#logFile(execution.rank))
    return await this.#execute(execution, true)
  }

  /**
   * Runs the program until it exits.
   * @param setUp runs first. If it resolves with an outcome, the program is skipped.
   */
  async run(start: StartProgram, setUp?: SetUp): Promise<Outcome> {
    try {
      return await this.#run(start, setUp)
    } finally {
      this.#localLog?.complete()
    }
  }

  async #run(start: StartProgram, setUp: SetUp | undefined): Promise<Outcome> {
    const { self, emit, timeStep, network, info } = this.#options
    const { features, termMs = 0 } = info() ?? {}
    // Computed before the setup script, which counts towards the time limit, but set after it, since a per-job value
    // would defeat its cache.
    const endsAt = Math.floor((Date.now() + termMs) / 1000)
    const rank = start.rank === undefined ? {} : { rank: start.rank }
    await this.#openLog(start)
    const setupOutcome = await setUp?.(this.#logFile(start.rank))
    if (setupOutcome !== undefined) return setupOutcome
    if (features?.includes(Feature.slurm)) this.addVariables({ SLURM_JOB_END_TIME: String(endsAt) })
    this.#driver = await timeStep('program start', async () => await this.#start(start))
    emit('program:running', rank)
    const ended = new AbortController()
    this.#feed(this.#driver, ended.signal).catch(() => {})
    const exit = await Promise.race([this.#driver.exited, this.#killWhenHung()]).finally(() => ended.abort())
    this.watchdog.close()
    this.#hasHandledStop = exit.hasHandledStop === true
    await this.#options.onExit?.()
    const peer = (exit.starvedAddress === undefined ? undefined : network.peerAt(exit.starvedAddress)) ?? self
    const outcome = await this.#judge(outcomeOf(exit, peer), exit)
    this.#hasSucceeded = outcome.cause === EndCause.succeeded && !this.#options.signal.aborted
    emit('program:ended', { exitCode: outcome.exitCode, cause: outcome.cause, ...rank })
    return outcome
  }

  /** A strict job fails if its program has succeeded under other conditions than locally. */
  async #judge(outcome: Outcome, exit: DriverExit): Promise<Outcome> {
    const background = exit.hasUnfinishedBackground === true ? UNFINISHED_BACKGROUND : undefined
    const difference = this.#missingInput ?? background
    if (difference === undefined || outcome.cause !== EndCause.succeeded) return outcome
    if (isStrict(this.#options.info() ?? {}))
      return { ...outcome, ...difference, cause: EndCause.failed, exitCode: DIFFERS_EXIT_CODE }
    if (background !== undefined) await this.say(DIFFERENCE_NOTE + background.detail).catch(() => {})
    return outcome
  }

  /** As with srun, each rank gets all of the input. */
  async #feed({ input }: Driver, signal: AbortSignal): Promise<void> {
    const { client, effect, awaitsInput } = this.#options
    const { stdin: kind } = await this.fields()
    if (kind === undefined) return
    const say = async (line: string): Promise<void> => await this.say(line).catch(() => {})
    await feedInput({
      kind,
      pipe: input,
      isAwaited: awaitsInput,
      read: (offset) => client.readInput(effect.requester, effect.job, effect.attempt, offset, signal),
      say: async (text) => await say(INPUT_NOTE + text),
      onMissing: async (detail) => {
        this.#missingInput = { reasonCode: ReasonCode.input, detail }
        await say(DIFFERENCE_NOTE + detail)
      },
      signal
    })
  }

  /** Does not wait for the exit, since a process that hangs in a GPU driver may survive SIGKILL. */
  async #killWhenHung(): Promise<DriverExit> {
    const summary = await this.watchdog.hung
    const line = `swarm: killed the program on this provider, because ${summary}`
    await this.say(line).catch(() => {})
    void this.#driver?.stop(0, true)
    return { code: null, signal: 'SIGKILL', oomKilled: false, summary, lastLines: [line] }
  }

  async #openLog({ rank }: StartProgram): Promise<void> {
    const { self, info, files } = this.#options
    this.#rank = rank
    const logFile = this.#logFile(rank)
    await files.beginLog(logFile)
    this.#localLog = new LiveLog(logFile)
    // The requester polls until there is a log. The lead must not serve its own rank's log first, or the requester
    // would resume the merged log at a wrong offset.
    if (rank !== undefined && info()?.driver === self) await (this.#merging ??= this.#mergeLogs(this.#localLog))
    else this.#log = this.#localLog
  }

  async #start({ command, rank }: StartProgram): Promise<Driver> {
    this.#options.signal.throwIfAborted()
    const prestarted = await this.#prestarted
    prestarted?.begin()
    return prestarted ?? (await this.#execute({ command, rank }))
  }

  #logFile(rank: number | undefined): string {
    const { files } = this.#options
    return rank === undefined ? files.programLog : files.rankLog
  }

  async #execute({ command, rank }: Execution, held = false): Promise<Driver> {
    const { ray, info } = this.#options
    // A map's worker judges each piece itself.
    if (isMapWorker(command) && !isStrict(info() ?? {})) this.addVariables({ SWARM_ONLY_REPORTS: '1' })
    if (isMapWorker(command) && (await this.fields()).localMounts?.home !== undefined)
      this.addVariables({ SWARM_RETURNS_OUTSIDE: '1' })
    const surroundings = await this.surroundings(rank)
    const logFile = this.#logFile(rank)
    const marksStderr = decodeFields(surroundings.env).marksStderr
    // Marks in the log switch between stdout and stderr. An earlier attempt's log may end in stderr, so switch back.
    if (marksStderr) await appendFile(logFile, STDOUT_MARK)
    // Slurm ends a job with its script, and a map's worker looks after the processes of each piece.
    const endsWithCommand = info()?.features?.includes(Feature.slurm) === true || isMapWorker(command)
    return await ray.startDriver({
      held,
      input: (await this.fields()).stdin,
      backgroundMark: endsWithCommand ? undefined : randomUUID(),
      waitsForRay: this.#options.isAheadOfRay(),
      argv: withProjectPaths(this.#options.mpi?.command(command) ?? command, surroundings.env),
      logFile,
      ...(marksStderr ? { stderrFile: `${logFile}.stderr` } : {}),
      ...(this.#options.mpi?.withVariables(surroundings) ?? surroundings)
    })
  }

  /** Sets the conda environment's variables for all processes started from now on. */
  activate(variables: Record<string, string>): void {
    this.#extraEnv = variables
  }

  addVariables(variables: Record<string, string>): void {
    this.#extraEnv = { ...this.#extraEnv, ...variables }
  }

  /** The program's environment and image settings. Shells and preparation commands get the same. */
  async surroundings(
    rank = this.#rank
  ): Promise<Pick<DriverOptions, 'env' | 'own' | 'headAddress' | 'metadata' | 'image'>> {
    const { jobIdEnv } = this.#options
    const image = await this.#options.image.settings()
    const env = withoutVariables({ ...(await this.variables()), ...this.#extraEnv }, [Reserved.conda])
    return {
      env: { ...env, ...jobIdEnv },
      headAddress: HEAD_ADDRESS,
      ...(image === undefined ? {} : { image }),
      metadata: { swarm_job: jobIdEnv.SWARM_JOB, swarm_trace: jobIdEnv.SWARM_TRACE },
      ...(rank === undefined ? {} : { own: this.#rankVariables(rank, env) })
    }
  }

  #rankVariables(rank: number, env: Record<string, string>): Record<string, string> {
    const { network, effect, info } = this.#options
    const gpus = effect.units.filter(isGpu).length
    const addresses = network.members.map(({ address }) => address)
    const { sync, split, gpusByRank } = info() ?? {}
    return {
      ...rankVariables({ rank, addresses, gpus, gpusByRank, env, layers: split?.layers }),
      ...(sync && syncVariables(sync))
    }
  }

  /** Merges the logs of the current members, if this member is or has become the lead. */
  async followMembers(): Promise<void> {
    const { self, info, network } = this.#options
    if (this.#localLog === undefined || info()?.driver !== self) return
    await (this.#merging ??= this.#mergeLogs(this.#localLog))
    this.#rankLogs?.add(network.members)
  }

  /** Stops requesting a lost member's log. */
  lost(peer: PeerId): void {
    this.#lostPeers.add(peer)
  }

  /** Merges the logs of all ranks into that of the program. */
  async #mergeLogs(own: LiveLog): Promise<void> {
    const { self, effect, files, network, client, onLastLines } = this.#options
    const { job, attempt } = effect
    this.#log = undefined
    await files.beginLog(files.programLog)
    const file = files.programLog
    this.#rankLogs = new RankLogs({
      self,
      job,
      attempt,
      members: network.members,
      own,
      file,
      client,
      onLastLines,
      lost: this.#lostPeers,
      hasSucceeded: () => this.#hasSucceeded
    })
    this.#log = this.#rankLogs.merged
  }

  /** Appends a message from Swarm to the program's log on this member. */
  async say(line: string): Promise<void> {
    await appendFile(this.#logFile(this.#rank), `${line}\n`)
  }

  /**
   * Stops this member's process.
   * @param graceMs how long it may take to exit before it is killed
   */
  async stop(graceMs?: number, isSignaled?: boolean): Promise<void> {
    await (this.#driver ?? (await this.#prestarted))?.stop(graceMs, isSignaled)
  }

  /** At the lead of a job with `--per-node`, resolves when the other ranks have ended, or when the signal aborts. */
  async ranksEnded(signal: AbortSignal): Promise<void> {
    await this.#rankLogs?.othersEnded(signal)
  }

  /** Closes the log, so that its followers reach EOF. With `--per-node` waits for the last lines of all ranks. */
  async complete(): Promise<void> {
    this.#localLog?.complete()
    await this.#rankLogs?.drain()
    this.#log?.complete()
  }
}

/** Converts a program's exit into an outcome. `peer` is the provider on which the cause occurred. */
function outcomeOf(exit: DriverExit, peer: PeerId): Outcome {
  const { code, signal, oomKilled, summary, lastLines } = exit
  const cause = code === 0 ? EndCause.succeeded : oomKilled ? EndCause.outOfMemory : EndCause.failed
  return {
    cause,
    exitCode: code ?? KILLED_EXIT_CODE,
    signal: signal ?? '',
    peer,
    detail: cause === EndCause.succeeded ? '' : summary,
    lastLines
  }
}
