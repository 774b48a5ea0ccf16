/**
 * Runs the requester's preparation code on every member before the program starts. It runs in the job's sandbox, as the
 * job's user. The working directory, shared wheels, system packages, datasets and job API are ready by then.
 */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { MAX_PHASE_TIMEOUT_MS } from '../../../../../protocol/limits.ts'
import { AwakeTimer } from '../../../../machine/privileged/host/awake.ts'
import { LayerError, LayerErrorCode } from '../../../environment/errors.ts'
import type { DriverExit } from '../../../runtime/driver.ts'
import type { RayNode } from '../../../runtime/lease.ts'
import { SandboxPaths, RUNTIME_PYTHON } from '../../../sandbox/spec.ts'
import type { LeaseContext } from '../context.ts'
import type { LeaseFiles } from '../files.ts'
import type { LeaseProgram } from '../program.ts'
import { withProgress } from '../reports.ts'
import { finalLog } from '../../../../files/logs/sparse-log.ts'

const STAGES = ['conda', 'sources', 'project', 'aliases'] as const
export type PreparationStage = (typeof STAGES)[number]

/** Expires before the attempt's own deadline, whose error would not name the command. */
const TIMEOUT_MS = MAX_PHASE_TIMEOUT_MS - 120_000

/** Statements that exclude from the job's results what is in the working directory by now, or in the home and `/tmp`. */
const MARK_BUILT = 'from _swarm_files import changes; changes.mark_built()'
const MARK_OUTSIDE = 'from _swarm_files import outside; outside.mark_prepared()'

const markCommand = (root: string, statements: string): string[] => [
  root + RUNTIME_PYTHON,
  '-I',
  '-S',
  '-c',
  `import sys; sys.path.append('${root}${SandboxPaths.swarm}'); ${statements}`
]

type Variables = Readonly<Record<string, string>>

/** Both functions get the job's variables. */
export interface PreparationStep {
  /** Called when Ray starts, and again once the shared wheels are installed. */
  isWanted: (env: Variables) => boolean
  /** An error with `isFinal` fails the job. After any other error, the job may move to another provider. */
  run: (env: Variables) => Promise<void>
  /** Whether the step wrote build artifacts to the working directory. Default false. */
  hasBuiltInWork?: () => boolean
}

export interface PreparationCommand {
  /** For the progress line and for errors, such as `installing the project`. Default: no progress is reported. */
  doing?: string
  argv: string[]
  /** Overrides the program's variables, which the command gets too. */
  env?: Variables
  /** Default `/work`. */
  cwd?: string
  timeoutMs?: number
  /** Whether the job's log begins with the command's output. Default false. */
  isLogged?: boolean
}

export interface CommandResult extends Pick<DriverExit, 'code' | 'summary' | 'lastLines'> {
  /** Host file with stdout and stderr. It is removed with the lease. */
  logFile: string
}

export interface LeasePreparationOptions extends Pick<LeaseContext, 'root' | 'signal' | 'timeStep' | 'onPreparing'> {
  ray: Pick<RayNode, 'startDriver'>
  program: Pick<LeaseProgram, 'surroundings'>
  files: Pick<LeaseFiles, 'logDir' | 'notes'>
}

export class LeasePreparation {
  readonly #options: LeasePreparationOptions
  readonly #steps = new Map<PreparationStage, PreparationStep>()
  #progressLine = 'preparing the environment'
  #commandCount = 0

  constructor(options: LeasePreparationOptions) {
    this.#options = options
  }

  /** Call it in `connectLeaseParts`. Steps run in the order of `STAGES`. */
  add(stage: PreparationStage, step: PreparationStep): void {
    this.#steps.set(stage, step)
  }

  isWanted(env: Variables): boolean {
    return [...this.#steps.values()].some((step) => step.isWanted(env))
  }

  async runSteps(env: Variables): Promise<void> {
    const { root, signal, timeStep } = this.#options
    const reportProgress = (): void => this.progress(this.#progressLine)
    for (const stage of STAGES) {
      const step = this.#steps.get(stage)
      if (step?.isWanted(env) !== true) continue
      signal.throwIfAborted()
      await timeStep(stage, async () => await withProgress(reportProgress, async () => await step.run(env)))
      if (step.hasBuiltInWork?.() === true)
        await this.tryRun({ doing: this.#progressLine, argv: markCommand(root, MARK_BUILT) })
    }
    await this.tryRun({ argv: markCommand(root, MARK_OUTSIDE) })
  }

  /**
   * Reports progress to the requester. While a step runs, its latest line is repeated, and each repetition extends the
   * attempt's deadline.
   */
  progress(doing: string): void {
    this.#progressLine = doing
    this.#options.onPreparing(doing)
  }

  /** Adds a line to the top of the job's log. */
  note(line: string): void {
    this.#options.files.notes.push(line)
  }

  /** Runs a command. If it fails, so does the job, with the command's last lines. */
  async run(command: PreparationCommand & { doing: string }): Promise<CommandResult> {
    const result = await this.tryRun(command)
    if (result.code === 0) return result
    const message = [`${command.doing} failed: ${result.summary}`, ...result.lastLines].join('\n')
    throw new LayerError(LayerErrorCode.failed, message, { isFinal: true })
  }

  /** Runs a command, and leaves its failure to the caller. Rejects if the lease stops. */
  async tryRun(command: PreparationCommand): Promise<CommandResult> {
    const { ray, program, files, signal } = this.#options
    const { doing, argv, cwd, timeoutMs = TIMEOUT_MS } = command
    signal.throwIfAborted()
    if (doing !== undefined) this.progress(doing)
    const logFile = join(files.logDir, `preparation-${++this.#commandCount}.log`)
    await writeFile(logFile, '', { mode: 0o600 })
    const surroundings = await program.surroundings()
    const env = { ...surroundings.env, ...command.env }
    // `startDriver` starts any process in the sandbox. Stopping the lease kills all of them, including this one.
    const running = await ray.startDriver({ ...surroundings, argv, env, logFile, ...(cwd && { cwd }) })
    let timedOut: Pick<CommandResult, 'code' | 'summary'> | undefined
    using _ = new AwakeTimer(() => {
      timedOut = { code: null, summary: `it did not end within ${timeoutMs / 1000} s` }
      void running.stop()
    }, timeoutMs)
    const { code, summary, lastLines } = await running.exited
    signal.throwIfAborted()
    const finalFile = await finalLog(logFile)
    const output = command.isLogged === true ? await readFile(finalFile, 'utf8') : ''
    if (output !== '') this.note(output.replace(/\n$/, ''))
    return { code, summary, lastLines, logFile: finalFile, ...timedOut }
  }
}
