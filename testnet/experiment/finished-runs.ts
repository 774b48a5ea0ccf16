/**
 * Keeps each finished run of an experiment in a file until all are done. So an interrupted experiment goes on where it was,
 * and its runs can be spread over several machines.
 */
import { hash } from 'node:crypto'
import { execFileSync } from 'node:child_process'
import { existsSync, lstatSync, mkdirSync, readdirSync, readFileSync, rmdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { replaceFileSync } from '../../node/core/disk/replace-file.ts'
import { CODE_FOLDER } from '../../node/core/installation.ts'
import { EDITION } from '../sim/edition.ts'
import { type Experiment, tasksOf } from './experiment.ts'
import { canonical, codeOf } from './manifest.ts'
import type { RunOutcome } from './outcome.ts'

const FORMAT = 'swarm-sim-run/1'
/** The folder of these files within that of the results. */
const FOLDER = 'runs'

interface RunFile {
  format: typeof FORMAT
  /** What the run was made of: scenario, data and code. */
  key: string
  outcome: RunOutcome
}

/** The finished runs in the folder of an experiment's results. */
export class FinishedRuns {
  readonly #folder: string
  /** By cell. */
  readonly #keys: ReadonlyMap<number, string>

  constructor(results: string, { cells }: Pick<Experiment, 'cells'>) {
    this.#folder = join(results, FOLDER)
    const code = codeKey()
    this.#keys = new Map(
      cells.map(({ cell, data }) => [
        cell.index,
        hash('sha256', canonical([code, EDITION, cell.file, data.map((file) => file.sha256)]))
      ])
    )
  }

  /** The runs that are there and belong to the experiment as it is now. */
  read(experiment: Experiment): RunOutcome[] {
    const tasks = tasksOf(experiment)
    return filesIn(this.#folder)
      .filter(({ key, outcome: { cell, seed, presence } }) => {
        const task = tasks.find((each) => each.cell === cell && each.seed === seed)
        // The first seed also keeps sessions for a picture.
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

  /** With `--out .`, the folder may also have the user's own runs. */
  remove(): void {
    if (!existsSync(this.#folder)) return
    for (const name of readdirSync(this.#folder)) {
      const path = join(this.#folder, name)
      if (/^\d+-.+\.json/.test(name) && parsed(path) !== undefined) rmSync(path)
    }
    if (readdirSync(this.#folder).length === 0 && lstatSync(this.#folder).isDirectory()) rmdirSync(this.#folder)
  }
}

/** All finished runs in these folders of results, each once. */
export function runsIn(results: readonly string[]): RunOutcome[] {
  const found = results.flatMap((folder) => filesIn(join(folder, FOLDER)).map(({ outcome }) => outcome))
  return [...new Map(found.map((outcome) => [`${outcome.cell} ${outcome.seed}`, outcome])).values()]
}

function filesIn(folder: string): RunFile[] {
  if (!existsSync(folder)) return []
  const names = readdirSync(folder).filter((name) => name.endsWith('.json'))
  return names.toSorted().flatMap((name) => parsed(join(folder, name)) ?? [])
}

/** A file that is cut off is no finished run. */
function parsed(path: string): RunFile | undefined {
  try {
    const file = JSON.parse(readFileSync(path, 'utf8')) as RunFile
    return file.format === FORMAT ? file : undefined
  } catch {
    return undefined
  }
}

/** The code that runs: its commit, and in a clone also what was changed since. */
function codeKey(): string {
  const { commit, dirty, lockfileSha256 } = codeOf()
  if (!dirty || !existsSync(join(CODE_FOLDER, '.git'))) return `${commit} ${lockfileSha256}`
  const changes = execFileSync('git', ['-c', 'safe.directory=*', 'diff', 'HEAD', '--', 'testnet', 'protocol', 'node'], {
    cwd: CODE_FOLDER,
    maxBuffer: 1 << 28
  })
  return `${commit} ${lockfileSha256} ${hash('sha256', changes)}`
}
