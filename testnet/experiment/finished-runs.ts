/**
 * Saves each finished run of an experiment to a file until all runs are done. This lets an interrupted experiment
 * resume, and lets its runs be spread over several machines. A run is one cell (parameter combination) with one seed.
 */
import { hash } from 'node:crypto'
import { execFileSync } from 'node:child_process'
import { existsSync, lstatSync, mkdirSync, readdirSync, readFileSync, rmdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { replaceFileSync } from '../../node/core/disk/replace-file.ts'
import { CODE_FOLDER } from '../../node/core/installation.ts'
import { type Experiment, tasksOf } from './experiment.ts'
import { canonicalSortedJson, currentCodeVersion } from './manifest.ts'
import type { RunOutcome } from './outcome.ts'

const FORMAT = 'swarm-sim-run/1'
/** The subdirectory of the results directory that holds these files. */
const RUNS_DIR = 'runs'

interface RunFile {
  format: typeof FORMAT
  /** A hash of the run's inputs: scenario, data and code. */
  key: string
  outcome: RunOutcome
}

/** The finished runs in an experiment's results directory. */
export class FinishedRuns {
  readonly #folder: string
  /** Input hashes, keyed by cell index. */
  readonly #keys: ReadonlyMap<number, string>

  constructor(resultsDir: string, { cells }: Pick<Experiment, 'cells'>) {
    this.#folder = join(resultsDir, RUNS_DIR)
    const code = codeKey()
    this.#keys = new Map(
      cells.map(({ cell, data }) => [
        cell.index,
        hash('sha256', canonicalSortedJson([code, cell.file, data.map((file) => file.sha256)]))
      ])
    )
  }

  /** Returns the saved runs whose inputs still match the experiment. */
  read(experiment: Experiment): RunOutcome[] {
    const tasks = tasksOf(experiment)
    return readRunFiles(this.#folder)
      .filter(({ key, outcome: { cell, seed, presence } }) => {
        const task = tasks.find((each) => each.cell === cell && each.seed === seed)
        // The run of the first seed must also have recorded node sessions (`presence`), which a plot needs.
        return task !== undefined && this.#keys.get(cell) === key && (task.rep > 0 || presence !== undefined)
      })
      .map(({ outcome }) => outcome)
  }

  add(outcome: RunOutcome): void {
    if (outcome.partial) return
    mkdirSync(this.#folder, { recursive: true })
    const file: RunFile = { format: FORMAT, key: this.#keys.get(outcome.cell) ?? '', outcome }
    replaceFileSync(join(this.#folder, `${outcome.cell}-${outcome.seed}.json`), JSON.stringify(file), { mode: 0o644 })
  }

  /** Deletes only our run files, since with `--out .` the directory may also hold the user's own files. */
  remove(): void {
    if (!existsSync(this.#folder)) return
    for (const name of readdirSync(this.#folder)) {
      const path = join(this.#folder, name)
      if (/^\d+-.+\.json/.test(name) && readRunFile(path) !== undefined) rmSync(path)
    }
    if (readdirSync(this.#folder).length === 0 && lstatSync(this.#folder).isDirectory()) rmdirSync(this.#folder)
  }
}

/** All finished runs in these results directories, without duplicates. */
export function runsIn(resultsDirs: readonly string[]): RunOutcome[] {
  const found = resultsDirs.flatMap((folder) => readRunFiles(join(folder, RUNS_DIR)).map(({ outcome }) => outcome))
  return [...new Map(found.map((outcome) => [`${outcome.cell} ${outcome.seed}`, outcome])).values()]
}

function readRunFiles(folder: string): RunFile[] {
  if (!existsSync(folder)) return []
  const names = readdirSync(folder).filter((name) => name.endsWith('.json'))
  return names.toSorted().flatMap((name) => readRunFile(join(folder, name)) ?? [])
}

/** Returns undefined if the file is truncated or is not a run file. */
function readRunFile(path: string): RunFile | undefined {
  try {
    const file = JSON.parse(readFileSync(path, 'utf8')) as RunFile
    return file.format === FORMAT ? file : undefined
  } catch {
    return undefined
  }
}

/** Identifies the running code by its commit and lockfile, plus any uncommitted changes in a Git clone. */
function codeKey(): string {
  const { commit, dirty, lockfileSha256 } = currentCodeVersion()
  if (!dirty || !existsSync(join(CODE_FOLDER, '.git'))) return `${commit} ${lockfileSha256}`
  const changes = execFileSync('git', ['-c', 'safe.directory=*', 'diff', 'HEAD', '--', 'testnet', 'protocol', 'node'], {
    cwd: CODE_FOLDER,
    maxBuffer: 1 << 28
  })
  return `${commit} ${lockfileSha256} ${hash('sha256', changes)}`
}
