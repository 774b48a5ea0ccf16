/**
 * `report.html`: plots, tables, and how to reproduce the experiment. It is a single, self-contained file. A cell is one
 * parameter combination of the experiment's sweep.
 */
import { isDeepStrictEqual } from 'node:util'
import { shellWord } from '../../node/app/format/text.ts'
import { SUGGESTED_COMMANDS } from '../../node/core/installation.ts'
import type { Experiment, ExperimentResult } from '../experiment/experiment.ts'
import { formatEndCauses } from '../experiment/ends.ts'
import { cellName } from '../experiment/cells.ts'
import type { Manifest } from '../experiment/manifest.ts'
import { shownNodes } from '../experiment/presence.ts'
import { durationMs, measuredFromMs, nodeCount, type Scenario, runsSwarm } from '../sim/scenario/scenario.ts'
import { captionNote, subtitle } from './subtitle.ts'
import type { ShadedRange } from './frame.ts'
import type { Group } from './cards.ts'
import { card } from './cards.ts'
import { plotCards, sweepCards } from './plots.ts'
import { presencePlot } from './presence.ts'
import { STYLE } from './style.ts'
import { escaped } from './svg.ts'
import { cellTables, headlineTiles, runTable } from './tables.ts'
import { formatSpan } from '../experiment/format.ts'
import { groupCards } from './groups.ts'

/** The inputs of a report. */
export interface ReportParts {
  experiment: Experiment
  /** The experiment's results. */
  finished: ExperimentResult
  manifest: Manifest
}

/** Renders the report as HTML. */
export function renderReport({ experiment, finished, manifest }: ReportParts): string {
  const { summary, outcomes } = finished
  const { name, description = '' } = experiment.read.file
  const groups = experiment.cells
    .map(({ cell }): Group => ({ name: cellName(cell), outcomes: outcomes.filter((each) => each.cell === cell.index) }))
    .filter((group) => group.outcomes.length > 0)
  const firstScenario = experiment.cells[0]?.scenario as Scenario
  const shadedRanges = sharedShadedRanges(experiment.cells.map(({ scenario }) => scenario))
  const plots = plotCards(groups, shadedRanges)
  const note = captionNote(experiment)
  const body = [
    `<h1>${escaped(name)}</h1>`,
    description === '' ? '' : `<p>${escaped(description)}</p>`,
    `<div>${badges(experiment, finished)}</div>`,
    `<p class="facts">${escaped(subtitle(experiment, finished, manifest))}</p>`,
    summary.cells.length === 1 ? headlineTiles(summary) : '',
    section('Cells side by side', sweepCards(experiment, summary), note),
    section('Jobs by size and by user', groupCards(summary), note),
    section('Time series', [...presenceCards(groups, firstScenario), ...plots.series], note),
    section('Distributions', plots.distributions, note),
    '<h2>Figures</h2>',
    ...groups.map(({ name: cell, outcomes: cellOutcomes }) => endsParagraph(cell, formatEndCauses(cellOutcomes))),
    cellTables(summary),
    '<h2>How to reproduce</h2>',
    reproductionSection(manifest, finished)
  ]
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width,initial-scale=1">
<title>${escaped(name)}</title><style>${STYLE}</style></head>
<body><main>${body.join('\n')}</main></body></html>
`
}

/** A paragraph that lists why a cell's jobs ended. */
function endsParagraph(cell: string, ends: string): string {
  return ends === '' ? '' : `<p>${escaped(cell === '' ? ends : `${cell}: ${ends}`)}</p>`
}

/** @param note appended to each caption, since plots are also exported on their own */
function section(title: string, cards: readonly string[], note: string): string {
  const captioned = cards.map((each) => each.replace('</small></figcaption>', ` ${escaped(note)}</small></figcaption>`))
  return cards.length === 0 ? '' : `<h2>${title}</h2><div class="cards">${captioned.join('')}</div>`
}

function badges({ cells }: Experiment, { summary, outcomes }: ExperimentResult): string {
  const { partial, runs, violations, warnings } = summary
  const unexpected = violations.filter(({ expected }) => !expected)
  const expectedCount = violations.length - unexpected.length
  const invariantsBadge = (isChecked: boolean): string => {
    if (!isChecked) return badge('', 'no Swarm state machines ran: no invariants to check')
    if (unexpected.length === 0)
      return badge(
        'good',
        `${expectedCount === 0 ? '' : 'all other '}invariants I1–I9 hold in all ${outcomes.length} runs`
      )
    const [first] = unexpected
    return badge(
      'bad',
      `${unexpected.length} broken invariants, first: ${first?.violation.invariant} ${first?.violation.message}`
    )
  }
  const badge = (kind: string, text: string): string => `<span class="state ${kind}">${escaped(text)}</span>`
  return [
    partial ? badge('bad', `partial: ${runs.finished} of ${runs.planned} runs are finished`) : '',
    invariantsBadge(cells.some(({ scenario }) => runsSwarm(scenario))),
    expectedCount === 0 ? '' : badge('', `${expectedCount} invariants were broken by adversaries, as expected`),
    ...warnings.map((text) => badge('', text))
  ].join('')
}

/**
 * The shaded ranges that all cells have in common. The cells share a plot, so a range from only one of them would
 * mislead.
 */
function sharedShadedRanges(scenarios: readonly Scenario[]): ShadedRange[] {
  const [first = [], ...others] = scenarios.map(shadedRangesOf)
  return first.filter((each) => others.every((ranges) => ranges.some((one) => isDeepStrictEqual(one, each))))
}

/** The time ranges to shade: the phases before the measured one, and faults. */
function shadedRangesOf(scenario: Scenario): ShadedRange[] {
  const measureStartMs = measuredFromMs(scenario)
  const faults = scenario.faults.map((fault): ShadedRange => {
    const lengthMs = 'forMs' in fault ? fault.forMs : 'overMs' in fault ? fault.overMs : (fault.backAfterMs ?? 0)
    return { from: fault.atMs, to: fault.atMs + lengthMs, name: fault.kind }
  })
  return measureStartMs === 0 ? faults : [{ from: 0, to: measureStartMs, name: 'not measured' }, ...faults]
}

function presenceCards(groups: readonly Group[], scenario: Scenario): string[] {
  const [run] = groups[0]?.outcomes ?? []
  const rows = run?.presence
  if (rows === undefined || (scenario.churn.length === 0 && scenario.faults.length === 0)) return []
  const classes = shownNodes(scenario).map(({ length }, index) => ({
    name: scenario.population[index]?.name ?? '',
    length
  }))
  const svg = presencePlot({
    name: 'sessions',
    rows,
    classes: classes.filter(({ length }) => length > 0),
    endMs: durationMs(scenario),
    stretches: shadedRangesOf(scenario).map((each) => ({ ...each, name: '' }))
  })
  const totalNodes = nodeCount(scenario)
  const subject =
    totalNodes > rows.length
      ? `${rows.length} of ${totalNodes.toLocaleString('en-US')} nodes, chosen at random,`
      : 'nodes'
  return [card('sessions', `When ${subject} were online in the first run. A row is a node.`, svg)]
}

function reproductionSection(manifest: Manifest, finished: ExperimentResult): string {
  const { code, machine, totals, commandLine, data } = manifest
  const facts = [
    [SUGGESTED_COMMANDS.testnet, ...commandLine.slice(1).map(shellWord)].join(' '),
    `${SUGGESTED_COMMANDS.testnet} sim verify manifest.json    # runs it again and compares every hash`,
    '',
    `commit ${code.commit}${code.dirty ? ', with changes' : ''}; package-lock ${code.lockfileSha256.slice(0, 16)}`,
    `Node ${machine.node}, V8 ${machine.v8}, ${machine.platform}, ${machine.cores} x ${machine.cpu}`,
    `${formatSpan(totals.wallMs)} of wall time, ${formatSpan(totals.cpuMs)} of CPU time, at most ${Math.ceil(totals.maxRssBytes / 1e6)} MB`,
    ...data.map(({ path, bytes, sha256 }) => `data ${path}: ${bytes} bytes, sha256 ${sha256}`)
  ]
  const resolved = JSON.stringify(manifest.cells[0]?.resolved, undefined, 2)
  return `<pre>${escaped(facts.join('\n'))}</pre>${runTable(finished)}<details><summary>The scenario as resolved (first cell)</summary><pre>${escaped(resolved)}</pre></details>`
}
