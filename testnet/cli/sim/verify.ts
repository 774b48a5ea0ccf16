/** `sim verify manifest.json`: reruns the simulations and compares every hash. */
import { hash } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { UsageError } from '../../../node/app/command/errors.ts'
import type { Output } from '../../../node/app/terminal/output.ts'
import { type Experiment, planExperiment, resultTexts, runExperiment } from '../../experiment/experiment.ts'
import { changedData, type ManifestFile, otherCommitNote, readManifest } from '../../experiment/manifest-file.ts'
import { Progress } from '../../experiment/progress.ts'
import { INTERRUPT_EXIT_CODE } from '../../../node/app/terminal/interrupt.ts'
import { runAction, CHECK_FAILED_EXIT_CODE, onInterrupt } from './action.ts'

/** The result of comparing one hash. `what` describes the hashed item. */
export interface HashCheck {
  what: string
  expected: string
  found: string
  isSame: boolean
}

/** Flags of `sim verify`. */
export interface VerifyFlags {
  seeds?: number
  workers?: number
  json?: true
}

/** Runs the command. The exit code is 1 if any hash differs. */
export function verifyManifest(path: string, flags: VerifyFlags): Promise<void> {
  return runAction(flags.json, async (output) => {
    const file = readManifest(path)
    const changedFiles = changedData(file)
    if (changedFiles.length > 0)
      throw new UsageError(changedFiles.join('; '), 'restore the files that the manifest lists')
    // An interrupted experiment has seeds without a finished run.
    const isFinished = (each: number): boolean =>
      file.manifest.runs.some(({ seed, partial }) => seed === each && !partial)
    const seeds = file.manifest.seeds.filter(isFinished).slice(0, flags.seeds)
    const note = otherCommitNote(file.manifest)
    if (note !== undefined) output.err.line(note)
    const experiment = planExperiment(file.read, file.cells, seeds, flags.workers)
    const rows = [...checkResultFiles(file), ...(await repeatRuns(file, experiment, output))]
    return printResult(rows, output)
  })
}

/** Checks the hashes of the result files next to the manifest. */
function checkResultFiles({ manifest, folder }: ManifestFile): HashCheck[] {
  return manifest.results.flatMap(({ file, sha256: expected }) => {
    const path = join(folder, file)
    if (!existsSync(path)) return []
    const found = hash('sha256', readFileSync(path))
    return [{ what: `${file} as it is here`, expected, found, isSame: found === expected }]
  })
}

async function repeatRuns({ manifest }: ManifestFile, experiment: Experiment, { err }: Output): Promise<HashCheck[]> {
  const runs = experiment.cells.length * experiment.seeds.length
  const progress = new Progress(err, runs)
  using interrupt = onInterrupt()
  const finished = await runExperiment(
    experiment,
    { onProgress: (activeRuns) => progress.update(activeRuns), onDone: () => progress.finished() },
    interrupt.signal
  )
  progress.clear()
  if (interrupt.signal.aborted) process.exit(INTERRUPT_EXIT_CODE)
  const rows = finished.outcomes.flatMap(({ cell, seed, traceHash }): HashCheck[] => {
    const recorded = manifest.runs.find((run) => run.cell === cell && run.seed === seed && !run.partial)
    if (recorded === undefined) return []
    const what = `trace of cell ${cell}, seed ${seed}`
    return [{ what, expected: recorded.traceHash, found: traceHash, isSame: recorded.traceHash === traceHash }]
  })
  const isComplete = !manifest.partial && experiment.seeds.length === manifest.seeds.length
  if (!isComplete) return rows
  const texts = resultTexts(experiment, finished)
  const results = manifest.results.map(({ file, sha256: expected }) => {
    const found = hash('sha256', texts[file] ?? '')
    return { what: `${file} made again`, expected, found, isSame: found === expected }
  })
  return [...rows, ...results]
}

function printResult(rows: readonly HashCheck[], { out, err, json }: Output): number {
  const mismatches = rows.filter(({ isSame }) => !isSame)
  if (json) out.line(JSON.stringify({ same: mismatches.length === 0, rows }))
  else {
    for (const { what, found, isSame } of rows)
      out.line(`${isSame ? out.colors.green('✓') : out.colors.red('✗')} ${what}: ${found.slice(0, 16)}`)
  }
  err.line(
    mismatches.length === 0
      ? `all ${rows.length} hashes are the same`
      : `${mismatches.length} of ${rows.length} hashes differ: the code or the data has changed, or the simulator has a bug`
  )
  return mismatches.length === 0 ? 0 : CHECK_FAILED_EXIT_CODE
}
