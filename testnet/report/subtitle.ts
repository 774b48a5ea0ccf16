/** The line below a report's title, which sums up the experiment. */
import { MIN_RUNS_FOR_INTERVAL } from '../experiment/estimate.ts'
import type { Experiment, ExperimentResult } from '../experiment/experiment.ts'
import type { Manifest } from '../experiment/manifest.ts'
import { nodeCount, type Scenario } from '../sim/scenario/scenario.ts'
import { formatSpan } from '../experiment/format.ts'

/**
 * Formats the line, such as `1,000 nodes · churn ipfs-2022 · …`, for all cells (parameter combinations) of the sweep
 * together.
 */
export function subtitle(
  { cells, seeds }: Experiment,
  { summary, wallMs }: ExperimentResult,
  { scenario }: Manifest
): string {
  const scenarios = cells.map((cell) => cell.scenario)
  const counts = [...new Set(scenarios.map((each) => nodeCount(each).toLocaleString('en-US')))]
  const churn = scenarios.map((each) =>
    each.churn.map((spec) => (spec.type === 'model' ? spec.model.name : spec.schedule.model)).join(', ')
  )
  return [
    `${counts.length > 3 ? `${counts[0]} to ${counts.at(-1)}` : counts.join(', ')} nodes`,
    joinAlternatives(churn.map((names) => (names === '' ? 'no churn' : `churn ${names}`))),
    joinAlternatives(scenarios.map(({ network }) => `latency ${network.latency.type}`)),
    phasesOf(scenarios),
    `${cells.length} ${cells.length === 1 ? 'cell' : 'cells'}, ${seeds.length} ${seeds.length === 1 ? 'seed' : 'seeds'}`,
    `${summary.events.toLocaleString('en-US')} events in ${formatSpan(Math.round(wallMs))}`,
    `level ${scenarios[0]?.level}`,
    scenario.path
  ].join(' · ')
}

/** Joins the distinct texts of a sweep's cells: the first two, then a count of the rest. */
function joinAlternatives(texts: readonly string[]): string {
  const distinct = [...new Set(texts)]
  return `${distinct.slice(0, 2).join(' or ')}${distinct.length > 2 ? ` or ${distinct.length - 2} more` : ''}`
}

/** The phases' lengths, as a range if cells differ: `init 5 min, transition 0 ms, measured 1 h to 4 h`. */
export function phasesOf(scenarios: readonly Scenario[]): string {
  const names = { initMs: 'init', transitionMs: 'transition', measureMs: 'measured' } as const
  const texts = (Object.keys(names) as Array<keyof typeof names>).map((phase) => {
    const lengthsMs = scenarios.map(({ phases }) => phases[phase])
    const least = Math.min(...lengthsMs)
    const most = Math.max(...lengthsMs)
    return `${names[phase]} ${formatSpan(least)}${most > least ? ` to ${formatSpan(most)}` : ''}`
  })
  return texts.join(', ')
}

/** The text that is appended to every caption: the scenario, the seeds, and what the error bands show. */
export function captionNote({ read, seeds }: Experiment): string {
  const runs = seeds.length
  const first = seeds[0] ?? 0
  const isConsecutive = runs > 2 && seeds.every((seed, index) => seed === first + index)
  const seedsText = isConsecutive ? `${first} to ${seeds.at(-1)}` : seeds.join(', ')
  const bandKind = runs < MIN_RUNS_FOR_INTERVAL ? 'the ranges' : '95 % intervals'
  const bands = runs === 1 ? '' : ` Bands are ${bandKind} over ${runs} runs.`
  return `Scenario ${read.file.name}, ${runs === 1 ? 'seed' : 'seeds'} ${seedsText}.${bands}`
}
