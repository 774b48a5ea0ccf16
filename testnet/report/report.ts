/** `report.html`: plots, tables, and how to repeat the experiment. The page is one file and loads nothing. */
import { isDeepStrictEqual } from 'node:util'
import { shellWord } from '../../node/app/format/text.ts'
import { TYPED } from '../../node/core/installation.ts'
import type { Experiment, ExperimentResult } from '../experiment/experiment.ts'
import { endsLine } from '../experiment/ends.ts'
import { cellName } from '../experiment/cells.ts'
import type { Manifest } from '../experiment/manifest.ts'
import { shownNodes } from '../experiment/presence.ts'
import { durationMs, measuredFromMs, nodeCount, type Scenario } from '../sim/scenario/scenario.ts'
import { captionNote, subtitle } from './subtitle.ts'
import type { Stretch } from './frame.ts'
import type { Group } from './cards.ts'
import { card } from './cards.ts'
import { plotCards, sweepCards } from './plots.ts'
import { presencePlot } from './presence.ts'
import { STYLE } from './style.ts'
import { escaped } from './svg.ts'
import { cellTables, headTiles, runTable } from './tables.ts'
import { formatSpan } from '../experiment/format.ts'

/** What a report is made of. */
export interface ReportParts {
  experiment: Experiment
  finished: ExperimentResult
  manifest: Manifest
}

/** Makes the page. */
export function writeReport({ experiment, finished, manifest }: ReportParts): string {
  const { summary, outcomes } = finished
  const { name, description = '' } = experiment.read.file
  const groups = experiment.cells
    .map(({ cell }): Group => ({ name: cellName(cell), outcomes: outcomes.filter((each) => each.cell === cell.index) }))
    .filter((group) => group.outcomes.length > 0)
  const first = experiment.cells[0]?.scenario as Scenario
  const stretches = sharedStretches(experiment.cells.map(({ scenario }) => scenario))
  const plots = plotCards(groups, stretches)
  const note = captionNote(experiment)
  const body = [
    `<h1>${escaped(name)}</h1>`,
    description === '' ? '' : `<p>${escaped(description)}</p>`,
    `<div>${badges(experiment, finished)}</div>`,
    `<p class="facts">${escaped(subtitle(experiment, finished, manifest))}</p>`,
    summary.cells.length === 1 ? headTiles(summary) : '',
    section('Cells side by side', sweepCards(experiment, summary), note),
    section('Time series', [...presenceCards(groups, first), ...plots.series], note),
    section('Distributions', plots.distributions, note),
    '<h2>Figures</h2>',
    ...groups.map(({ name: cell, outcomes: own }) => endsParagraph(cell, endsLine(own))),
    cellTables(summary),
    '<h2>How to reproduce</h2>',
    reproduction(manifest, finished)
  ]
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width,initial-scale=1">
<title>${escaped(name)}</title><style>${STYLE}</style></head>
<body><main>${body.join('\n')}</main></body></html>
`
}

/** Why the jobs of a cell ended. */
function endsParagraph(cell: string, ends: string): string {
  return ends === '' ? '' : `<p>${escaped(cell === '' ? ends : `${cell}: ${ends}`)}</p>`
}

/** @param note is added to each caption, since pictures are also shown alone */
function section(title: string, cards: readonly string[], note: string): string {
  const captioned = cards.map((each) => each.replace('</small></figcaption>', ` ${escaped(note)}</small></figcaption>`))
  return cards.length === 0 ? '' : `<h2>${title}</h2><div class="cards">${captioned.join('')}</div>`
}

function badges({ cells }: Experiment, { summary, outcomes }: ExperimentResult): string {
  const { partial, runs, violations, warnings } = summary
  const broken = violations.filter(({ expected }) => !expected)
  const made = violations.length - broken.length
  const invariants = (isChecked: boolean): string => {
    if (!isChecked) return state('', 'no Swarm state machines ran: no invariants to check')
    if (broken.length === 0)
      return state('good', `${made === 0 ? '' : 'all other '}invariants I1–I9 hold in all ${outcomes.length} runs`)
    const [first] = broken
    return state(
      'bad',
      `${broken.length} broken invariants, first: ${first?.violation.invariant} ${first?.violation.message}`
    )
  }
  const state = (kind: string, text: string): string => `<span class="state ${kind}">${escaped(text)}</span>`
  return [
    partial ? state('bad', `partial: ${runs.finished} of ${runs.planned} runs are finished`) : '',
    invariants(cells.some(({ scenario }) => scenario.workload.jobs !== undefined)),
    made === 0 ? '' : state('', `${made} invariants were broken by adversaries, as expected`),
    ...warnings.map((text) => state('', text))
  ].join('')
}

/**
 * The stretches that all cells have in common. Their lines share a plot, so a stretch of one cell alone would mislead.
 */
function sharedStretches(scenarios: readonly Scenario[]): Stretch[] {
  const [first = [], ...others] = scenarios.map(stretchesOf)
  return first.filter((each) => others.every((own) => own.some((one) => isDeepStrictEqual(one, each))))
}

/** Marks what happens at known times: the phases before the measured one, and faults. */
function stretchesOf(scenario: Scenario): Stretch[] {
  const begins = measuredFromMs(scenario)
  const faults = scenario.faults.map((fault): Stretch => {
    const lasts = 'forMs' in fault ? fault.forMs : 'overMs' in fault ? fault.overMs : (fault.backAfterMs ?? 0)
    return { from: fault.atMs, to: fault.atMs + lasts, name: fault.kind }
  })
  return begins === 0 ? faults : [{ from: 0, to: begins, name: 'not measured' }, ...faults]
}

function presenceCards(groups: readonly Group[], first: Scenario): string[] {
  const [run] = groups[0]?.outcomes ?? []
  const rows = run?.presence
  if (rows === undefined || (first.churn.length === 0 && first.faults.length === 0)) return []
  const classes = shownNodes(first).map(({ length }, index) => ({ name: first.population[index]?.name ?? '', length }))
  const svg = presencePlot({
    name: 'sessions',
    rows,
    classes: classes.filter(({ length }) => length > 0),
    endMs: durationMs(first),
    stretches: stretchesOf(first).map((each) => ({ ...each, name: '' }))
  })
  const all = nodeCount(first)
  const whose =
    all > rows.length ? `${rows.length} of ${all.toLocaleString('en-US')} nodes, chosen at random,` : 'nodes'
  return [card('sessions', `When ${whose} were online in the first run. A row is a node.`, svg)]
}

function reproduction(manifest: Manifest, finished: ExperimentResult): string {
  const { code, machine, totals, commandLine, data } = manifest
  const facts = [
    [TYPED.testnet, ...commandLine.slice(1).map(shellWord)].join(' '),
    `${TYPED.testnet} sim verify manifest.json    # runs it again and compares every hash`,
    '',
    `commit ${code.commit}${code.dirty ? ', with changes' : ''}; package-lock ${code.lockfileSha256.slice(0, 16)}`,
    `Node ${machine.node}, V8 ${machine.v8}, ${machine.platform}, ${machine.cores} x ${machine.cpu}`,
    `${formatSpan(totals.wallMs)} of wall time, ${formatSpan(totals.cpuMs)} of CPU time, at most ${Math.ceil(totals.maxRssBytes / 1e6)} MB`,
    ...data.map(({ path, bytes, sha256 }) => `data ${path}: ${bytes} bytes, sha256 ${sha256}`)
  ]
  const resolved = JSON.stringify(manifest.cells[0]?.resolved, undefined, 2)
  return `<pre>${escaped(facts.join('\n'))}</pre>${runTable(finished)}<details><summary>The scenario as resolved (first cell)</summary><pre>${escaped(resolved)}</pre></details>`
}
