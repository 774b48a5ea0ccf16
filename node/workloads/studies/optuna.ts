/**
 * Runs Optuna as a child process (`optuna.py`), with requests and responses over stdio. It exits when its input closes,
 * so it also exits if the node is killed.
 */
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process'
import { once } from 'node:events'
import { createInterface, type Interface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { SwarmError } from '../../../protocol/errors.ts'
import type { Params } from '../../../protocol/tune/space.ts'
import { lastValue, type StudyPlan, type Trial } from '../../../protocol/tune/study.ts'
import { isOver } from '../../../protocol/tune/trial-phases.ts'
import { ensureOptuna } from './environment.ts'

const SCRIPT = fileURLToPath(new URL('optuna.py', import.meta.url))

/** How much of the child's standard error is kept for error messages. */
const KEPT_CHARACTERS = 2000

interface Response {
  params?: Params
  error?: string
  /** The required Python packages that are not installed. */
  missing?: string
}

/** Proposes hyperparameters and learns from results. Calls must not overlap. */
export interface Searcher {
  /** The hyperparameters for trial `number`, counted from 0. Undefined if the search space is exhausted. */
  ask: (number: number) => Promise<Params | undefined>
  /** Reports the result of a finished trial. */
  tell: (trial: Trial) => Promise<void>
  close: () => Promise<void>
}

export interface SearcherOptions {
  plan: StudyPlan
  /** All earlier trials, including those that still run. */
  trials: readonly Trial[]
  /** The Python that Optuna's environment is built from. Default: the first suitable one */
  python?: string | undefined
  onProgress: (line: string) => void
  /** Cancels the start, which then fails with the signal's reason. */
  signal?: AbortSignal
}

/**
 * Starts Optuna and replays all earlier trials.
 * @throws EnvironmentError, SwarmError
 */
export async function startOptuna(options: SearcherOptions): Promise<Searcher> {
  const python = await ensureOptuna(options)
  return await openOptuna(python, options)
}

/** Like `startOptuna`, with a Python that already has Optuna. */
export async function openOptuna(
  python: string,
  { plan, trials }: Pick<SearcherOptions, 'plan' | 'trials'>
): Promise<Searcher> {
  const child = new OptunaProcess(python)
  try {
    const { space, searcher, mode } = plan
    const openRequest = { op: 'open', sampler: searcher.name, seed: searcher.seed, trials: trials.length, space, mode }
    await child.call(openRequest)
    for (const trial of trials) {
      if (isOver(trial.phase)) await child.call(tellRequest(trial))
      else await child.call({ op: 'ask', number: trial.number, params: trial.params })
    }
  } catch (error) {
    await child.close()
    throw error
  }
  return {
    ask: async (number) => (await child.call({ op: 'ask', number })).params,
    tell: async (trial) => void (await child.call(tellRequest(trial))),
    close: async () => await child.close()
  }
}

/** The request that reports a trial's result. JSON turns NaN into null, which Optuna ignores. */
function tellRequest(trial: Trial): object {
  const { number, params, phase, reports } = trial
  const values = reports.map(({ step, value }) => [step, value])
  return { op: 'tell', number, params, state: phase, value: lastValue(trial), reports: values }
}

class OptunaProcess {
  readonly #child: ChildProcessWithoutNullStreams
  readonly #lines: Interface
  readonly #responses: AsyncIterator<string>
  readonly #python: string
  readonly #closed: Promise<unknown>
  #errorOutput = ''

  constructor(python: string) {
    this.#python = python
    const { PATH = '', HOME = '', LANG = 'C.UTF-8' } = process.env
    // One thread is enough for these small calculations, and leaves the machine to its user.
    const env = { PATH, HOME, LANG, OMP_NUM_THREADS: '1', OPENBLAS_NUM_THREADS: '1', MKL_NUM_THREADS: '1' }
    this.#child = spawn(python, ['-I', SCRIPT], { env, stdio: 'pipe' })
    this.#closed = new Promise((resolve) => this.#child.once('close', resolve))
    this.#child.on('error', (error) => (this.#errorOutput += error.message))
    this.#child.stdin.on('error', () => {})
    this.#child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.#errorOutput = (this.#errorOutput + text).slice(-KEPT_CHARACTERS)
    })
    this.#lines = createInterface({ input: this.#child.stdout })
    this.#responses = this.#lines[Symbol.asyncIterator]()
  }

  /** The caller must wait for each response before the next call. @throws SwarmError */
  async call(request: object): Promise<Response> {
    this.#child.stdin.write(`${JSON.stringify(request)}\n`)
    const { value, done } = await this.#responses.next()
    if (done === true) {
      // The error output may arrive after stdout has ended.
      this.#child.stdin.end()
      await this.#closed
      const outputTail = this.#errorOutput.trim().split('\n').slice(-5).join('\n')
      throw searcherError(
        `Optuna ended unexpectedly${outputTail === '' ? '' : `; the end of its output:\n${outputTail}`}`
      )
    }
    const response = JSON.parse(value) as Response
    if (response.missing !== undefined) throw this.#missingError(response.missing)
    if (response.error !== undefined) throw searcherError(`Optuna failed: ${response.error}`)
    return response
  }

  #missingError(packages: string): SwarmError {
    const install = `${this.#python} -m pip install scipy torch`
    return new SwarmError(
      'StudyError',
      'ERR_SEARCHER_MISSING',
      `the gp searcher needs ${packages} in the Python environment for studies: install them with \`${install}\` (about 1 GB), or use the tpe searcher, which does not need them`
    )
  }

  async close(): Promise<void> {
    this.#child.stdin.end()
    if (this.#child.exitCode === null && this.#child.signalCode === null && this.#child.pid !== undefined) {
      this.#child.kill('SIGKILL')
      await once(this.#child, 'exit')
    }
    this.#lines.close()
  }
}

function searcherError(message: string): SwarmError {
  return new SwarmError('StudyError', 'ERR_SEARCHER_FAILED', message)
}
