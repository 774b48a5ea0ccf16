/**
 * Checks that the simulator is deterministic. Computes the trace hash (a hash of all simulated events) of every bundled
 * scenario: on this thread, in workers, or under another Node.js binary. The hashes must match.
 */
import { spawn } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { simulate } from '../sim/run.ts'
import { durationMs } from '../sim/scenario/scenario.ts'
import type { ScenarioHash } from '../sim/validate/check.ts'
import type { RunTask } from './outcome.ts'
import { fieldPath, resolveScenario } from './resolve.ts'

/** One scenario, and the virtual time up to which it is run. */
export interface HashTask extends Pick<RunTask, 'seed' | 'file' | 'folder'> {
  name: string
  untilMs: number
}

/** The directory of the bundled scenarios. */
export const SCENARIOS = resolve(import.meta.dirname, '..', 'scenarios')

/**
 * Runs a scenario on this thread, until `untilMs` or until the signal aborts. In the result, `wholeMs` is the
 * scenario's full duration.
 */
export async function hashOf(task: Omit<HashTask, 'untilMs'> & { untilMs?: number }, signal?: AbortSignal) {
  const { scenario } = resolveScenario(task.file, task.folder, fieldPath)
  const { untilMs } = task
  const options = { ...(untilMs === undefined ? {} : { untilMs }), ...(signal === undefined ? {} : { signal }) }
  const { traceHash, endedMs } = await simulate(scenario, task.seed, options)
  return { hash: traceHash, endedMs, wholeMs: durationMs(scenario) }
}

/**
 * Returns a function that runs every scenario in a folder, with its own seed and without its sweep. The first call runs
 * on this thread and records how far each scenario gets within `budgetMs`. Later calls stop at exactly that virtual
 * time.
 */
export function traceHashes(budgetMs: number, folder = SCENARIOS) {
  const tasks: HashTask[] = []
  const fractionsRun = new Map<string, number>()
  const withFractions = (hashes: ReadonlyArray<readonly [string, string]>): Map<string, ScenarioHash> =>
    new Map(hashes.map(([name, hash]) => [name, { hash, part: fractionsRun.get(name) ?? 1 }]))

  const runBaseline = async (): Promise<Map<string, ScenarioHash>> => {
    const hashes: Array<[string, string]> = []
    // Imported lazily, because the other Node.js process does not need the scenario parser.
    const { readScenario } = await import('./read.ts')
    for (const file of readdirSync(folder)
      .filter((each) => /\.ya?ml$/.test(each))
      .toSorted()) {
      const parsed = readScenario(join(folder, file))
      if ((parsed.file.level ?? 'S') !== 'S') continue
      const { sweep: _, ...withoutSweep } = parsed.file
      const task = { name: file, seed: withoutSweep.seed ?? 1, file: withoutSweep, folder: parsed.folder }
      const { hash, endedMs, wholeMs } = await hashOf(task, AbortSignal.timeout(budgetMs))
      tasks.push({ ...task, untilMs: endedMs })
      fractionsRun.set(file, endedMs / wholeMs)
      hashes.push([file, hash])
    }
    return withFractions(hashes)
  }

  return async ({ workers, node }: { workers: number; node?: string }): Promise<ReadonlyMap<string, ScenarioHash>> => {
    if (tasks.length === 0) return await runBaseline()
    if (node !== undefined) return withFractions(await runWithNode(node, tasks))
    const { runAll } = await import('./pool.ts')
    const outcomes = await runAll(
      tasks.map((task, cell) => ({ ...task, cell, rep: 0 })),
      workers
    )
    return withFractions(outcomes.map(({ cell, traceHash }) => [tasks[cell]?.name ?? '', traceHash]))
  }
}

/** Runs the tasks under another Node.js binary. */
async function runWithNode(node: string, tasks: readonly HashTask[]): Promise<Array<[string, string]>> {
  const main = fileURLToPath(new URL('trace-hashes-main.ts', import.meta.url))
  const child = spawn(node, ['--no-warnings', main], { stdio: ['pipe', 'pipe', 'pipe'] })
  // Ignore the pipe error from a program that does not read its input. The error below reports its stderr instead.
  child.stdin.on('error', () => {})
  child.stdin.end(JSON.stringify(tasks))
  const [output, errors] = await Promise.all([text(child.stdout), text(child.stderr)])
  try {
    return JSON.parse(output) as Array<[string, string]>
  } catch (cause) {
    throw new Error(`${node} did not run the scenarios: ${errors.trim().split('\n').slice(-3).join(' ')}`, {
      cause
    })
  }
}

/** Returns the version of a Node.js binary. Rejects if it cannot be started. */
export async function nodeVersionAt(path: string): Promise<{ path: string; version: string; v8: string }> {
  const child = spawn(path, ['-p', 'JSON.stringify(process.versions)'], { stdio: ['ignore', 'pipe', 'inherit'] })
  const { promise, resolve: started, reject } = Promise.withResolvers<void>()
  child.on('spawn', started).on('error', reject)
  await promise
  const { node, v8 } = JSON.parse(await text(child.stdout)) as { node: string; v8: string }
  return { path, version: node, v8 }
}
