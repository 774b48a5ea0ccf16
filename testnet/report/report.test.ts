import test from 'ava'
import type { RunOutcome } from '../experiment/outcome.ts'
import { testScenario } from '../sim/_world.ts'
import { METRICS } from '../sim/metrics/metrics.ts'
import { boxPlot } from './box.ts'
import { rangeOf, seriesCard, sweepCard } from './cards.ts'
import { phasesOf } from './subtitle.ts'
import { LEFT, MAX_SERIES } from './frame.ts'
import { colourScale, heatMap } from './heat.ts'
import { figuresTex, escapeLatex } from './latex.ts'
import { linePlot } from './line.ts'
import { presencePlot } from './presence.ts'
import { linear, logarithmic, timeline } from './scale.ts'
import { STYLE } from './style.ts'
import { seriesStyle } from './theme.ts'
import { plotsIn } from './plot-files.ts'
import { drawing, element, label, pathOf } from './svg.ts'
import { formatNumber, formatMoment, formatSpan, formatTick } from '../experiment/format.ts'

test('each plot of a page becomes a file of its own, with a name that every system takes', (t) => {
  const page = `<p>${drawing('time / load <ms>', 1, 1)}</p>${drawing('time / load <ms>', 2, 2)}${drawing('…', 3, 3)}`
  const plots = plotsIn(page)
  t.deepEqual([...plots.keys()], ['time-load-ms.svg', 'time-load-ms-2.svg', 'figure.svg'])
  t.is(plots.get('figure.svg'), drawing('…', 3, 3))
})

test('axes end at round numbers, with ticks there', (t) => {
  const scale = linear(0.3, 9.2, 0, 100)
  t.deepEqual(scale.ticks, [0, 2, 4, 6, 8, 10])
  t.is(scale.at(5), 50)
  t.deepEqual(linear(7, 7, 0, 100).ticks.length > 1, true, 'a single value has an axis too')
  t.deepEqual(logarithmic(1, 1000, 0, 300).ticks, [1, 3, 10, 30, 100, 300, 1000])
  t.is(logarithmic(1, 1000, 0, 300).at(10), 100)
  t.is(logarithmic(1, 1000, 0, 300).at(0), 0, 'values without a logarithm are drawn at the end')
  t.deepEqual(timeline(0, 4 * 3_600_000, 0, 1).ticks.at(-1), 4 * 3_600_000)
})

test('numbers and times are short and easy to read', (t) => {
  t.deepEqual([0.12345, 12_345.6, 1_234_567, 0, 0.0001234, null].map(formatNumber), [
    '0.1235',
    '12,346',
    '1.235 M',
    '0',
    '1.23e-4',
    '–'
  ])
  t.deepEqual([0.5, 12_000, 3_400_000].map(formatTick), ['0.5', '12k', '3.4M'])
  t.deepEqual([500, 90_000, 5_400_000, 86_400_000].map(formatSpan), ['500 ms', '1 min 30 s', '1 h 30 min', '1 d'])
  t.is(formatMoment(5_400_000, 4 * 3_600_000), '1.5 h')
})

test("the name of an axis does not overlap with the axis' ticks", (t) => {
  const box = { name: 'a', low: 0.9326, lower: 0.9327, middle: 0.9328, upper: 0.9328, high: 0.9329 }
  const plot = boxPlot({ name: 'n', xName: 'x', yName: 'goodput', boxes: [box] })
  const marks = [...plot.matchAll(/class="tick" text-anchor="end"[^>]*>([^<]*)</g)].map(([, text = '']) => text.length)
  t.is(Math.max(...marks), 6)
  // A character is 7 units wide, and the name's line ends at 16.
  t.true(LEFT - 6 - 7 * 6 > 16)
})

/** Ticks of the y axis. */
const marksOf = (svg: string): string[] =>
  [...svg.matchAll(/class="tick" text-anchor="end"[^>]*>([^<]*)</g)].map(([, text = '']) => text)

test('bands and axes stay within the range of the metric', (t) => {
  for (const [name, { unit, what }] of Object.entries(METRICS))
    if (unit === '1') t.regex(what, /^(Part of|Jain's index)/, `${name} ends at 1`)
  t.deepEqual(rangeOf('own_thing'), { least: -Infinity, most: Infinity })
  const runs = (metric: string, values: number[]): RunOutcome[] =>
    values.map((value) => {
      const points = [0, 1000].map((atMs): [number, number] => [atMs, value])
      return { metrics: { series: { [metric]: { bucketMs: 1000, points } } } } as unknown as RunOutcome
    })
  const marks = (metric: string, values: number[]): number[] =>
    marksOf(seriesCard(metric, [{ name: '', outcomes: runs(metric, values) }], [])).map(Number)
  t.is(Math.max(...marks('record_available', [1, 0.5])), 1)
  t.is(Math.min(...marks('nodes_online', [1, 9])), 0)
  const box = { name: 'a', low: 1, lower: 1, middle: 1, upper: 1, high: 1 }
  t.is(marksOf(boxPlot({ name: 'n', xName: 'x', yName: 'y', boxes: [box] })).at(-1), '1')
})

test('the nodes online of a single cell have a line for each class, and those of a sweep one for each cell', (t) => {
  const series = Object.fromEntries(
    ['nodes_online', 'nodes_online/home', 'nodes_online/server'].map((name, at) => [
      name,
      { bucketMs: 1000, points: [0, 1000].map((atMs) => [atMs, at]) }
    ])
  )
  const group = (name: string) => ({ name, outcomes: [{ metrics: { series } } as unknown as RunOutcome] })
  const linesIn = (svg: string): number => svg.match(/<path class="line d\d c\d"/g)?.length ?? 0
  const single = seriesCard('nodes_online', [group('')], [])
  t.is(linesIn(single), 3)
  t.regex(single, />all<.*>home<.*>server</s)
  const sweep = seriesCard('nodes_online', [group('k = 8'), group('k = 20')], [])
  t.is(linesIn(sweep), 2)
  t.regex(sweep, /by class\. Only the total is shown\./)
})

test('a sweep shows long times in minutes, and phases that differ as a range', (t) => {
  const svg = sweepCard('job time', 'ms', '', [{ name: '8', values: [600_000, 900_000] }], 'k')
  t.true(svg.includes('>job time, min<'))
  t.is(marksOf(svg).at(-1), '15')
  const measuring = (measureMs: number) => testScenario(1, { phases: { initMs: 60_000, transitionMs: 0, measureMs } })
  t.is(phasesOf([measuring(7_200_000), measuring(60_000)]), 'init 1 min, transition 0 ms, measured 1 min to 2 h')
})

test('text of a scenario is escaped in pictures', (t) => {
  t.is(label(1, 2, '<b>&"'), '<text x="1" y="2">&lt;b&gt;&amp;&quot;</text>')
  t.is(element('i', { a: '"><script>', b: undefined }), '<i a="&quot;&gt;&lt;script&gt;"/>')
})

test('plots have a line through the points with a band around it, steps where wanted, and at most sixteen lines', (t) => {
  t.is(
    pathOf([
      [0, 0],
      [1, 1],
      [Number.NaN, 0],
      [2, 2]
    ]),
    'M0 0L1 1M2 2'
  )
  const points = [
    { x: 0, y: 1, low: 0, high: 2 },
    { x: 10, y: 2, low: 1, high: 3 }
  ]
  const plain = linePlot({ name: 'n', xName: 'x', yName: 'y', lines: [{ name: 'a', points }] })
  t.regex(plain, /<path class="band c0" d="M[^"]+Z"/)
  t.is(plain.match(/<path class="line d0 c0" d="M[\d. ]+L[\d. ]+"/g)?.length, 1)
  t.false(plain.includes('class="mark'), 'a single line needs no marker')
  const steps = linePlot({ name: 'n', xName: 'x', yName: 'y', lines: [{ name: 'a', points }], isStepped: true })
  t.is(steps.match(/class="line d0 c0" d="(M[^"]+)"/)?.[1]?.split('L').length, 3)
  const many = Array.from({ length: 20 }, (_, i) => ({ name: String(i), points }))
  const drawn = linePlot({ name: 'n', xName: 'x', yName: 'y', lines: many })
  t.is(drawn.match(/<path class="line/g)?.length, 16)
})

test('lines can be told apart in grey, by their dashes and markers', (t) => {
  const looks = Array.from({ length: MAX_SERIES }, (_, index) => seriesStyle(index))
  const grey = looks.map(({ line, marker }) => `${/d\d/.exec(line)?.[0]} ${marker}`)
  t.is(new Set(grey).size, MAX_SERIES)
  const points = [0, 1, 2].map((x) => ({ x, y: x }))
  const svg = linePlot({ name: 'n', xName: 'x', yName: 'y', lines: ['a', 'b'].map((name) => ({ name, points })) })
  t.regex(svg, /<path class="line d1 c1" d="[^"]+"[^>]* stroke-dasharray="7 6"/)
  // One in the legend, and three on the line.
  t.is(svg.match(/<path class="mark c1"/g)?.length, 4)
})

test('a plot has one mark for each box, field or session', (t) => {
  const box = { name: 'a', low: 1, lower: 2, middle: 3, upper: 4, high: 5 }
  t.is(boxPlot({ name: 'n', xName: 'x', yName: 'y', boxes: [box, box] }).match(/class="box"/g)?.length, 2)
  const value = (row: number, column: number) => (row === 1 && column === 1 ? null : row * 2 + column)
  const map = heatMap({ name: 'n', xName: 'x', yName: 'y', rows: ['a', 'b'], columns: ['c', 'd'], value })
  t.is(map.match(/class="field/g)?.length, 4)
  t.true(map.includes('class="field h0"') && map.includes('class="field h6"') && map.includes('>–<'))
  const rows: Array<Array<[number, number]>> = [
    [
      [0, 5],
      [7, 9]
    ],
    [],
    [[1, 2]]
  ]
  const classes = [
    { name: 'home', length: 2 },
    { name: 'lab', length: 1 }
  ]
  const sessions = presencePlot({ name: 'n', rows, classes, endMs: 10 })
  t.deepEqual(
    [...sessions.matchAll(/class="session (c\d)"/g)].map(([, colour]) => colour),
    ['c0', 'c0', 'c1']
  )
  t.true(sessions.includes('>home<') && sessions.includes('>lab<'))
})

test('a heat map has as many colours as the noise of its values allows', (t) => {
  const colours = (values: number[], noise?: number): number[] => values.map(colourScale(values, noise))
  t.deepEqual(colours([0.931, 0.934, 0.929, 0.933], 0.008), [3, 3, 3, 3], 'noise has one colour')
  t.deepEqual(colours([0.2, 0.55, 0.9], 0.008), [0, 3, 6], 'clear differences have the whole scale')
  t.deepEqual(colours([10, 11, 14], 2), [2, 3, 4], 'fewer colours lie between')
  t.deepEqual(colours([9995, 10_003]), [3, 3], 'single runs that are almost equal')
  t.deepEqual(colours([1, 5]), [0, 6])
  t.deepEqual(colours([0, 0], 0), [3, 3])
  t.deepEqual(colours([-1, 1], 0), [0, 6])
})

test('a picture that is copied out of the page has its colours, font, size and legend', (t) => {
  const points = [
    { x: 0, y: 1, low: 0, high: 2 },
    { x: 10, y: 2, low: 1, high: 3 }
  ]
  const lines = ['k = 8', 'k = 20'].map((name) => ({ name, points }))
  const value = (row: number) => (row === 0 ? null : row)
  const rows = [[[0, 5]], [[1, 2]]] as const
  const classes = [{ name: 'home', length: 2 }]
  const box = { name: 'a', low: 1, lower: 2, middle: 3, upper: 4, high: 5 }
  for (const svg of [
    linePlot({ name: 'n', xName: 'x', yName: 'y', lines, stretches: [{ from: 2, to: 4, name: 'away' }] }),
    heatMap({ name: 'n', xName: 'x', yName: 'y', rows: ['a', 'b'], columns: ['c'], value }),
    presencePlot({ name: 'n', rows, classes, endMs: 10 }),
    boxPlot({ name: 'n', xName: 'x', yName: 'y', boxes: [box] })
  ]) {
    t.regex(svg, /^<svg xmlns="http:\/\/www\.w3\.org\/2000\/svg" viewBox="[^"]+" width="640" height="\d+"/)
    t.regex(svg, /^<svg[^>]* font-family="/)
    // Without these attributes, shapes are filled with black and lines are not drawn.
    for (const [shape = ''] of svg.matchAll(/<(?:rect|text|path|circle)[^>]*>/g)) t.regex(shape, / fill="/)
    for (const [line = ''] of svg.matchAll(/<line[^>]*>/g)) t.regex(line, / stroke="/)
  }
  t.regex(linePlot({ name: 'n', xName: 'x', yName: 'y', lines }), />k = 8<.*>k = 20</s)
})

test('the style sheet loads nothing, and has a dark theme', (t) => {
  t.notRegex(STYLE, /url\(|@import|https?:/)
  t.true(STYLE.includes('prefers-color-scheme:dark'))
})

test('tables and captions for LaTeX have no letters that it would read as commands', (t) => {
  t.is(escapeLatex('50 % of a_b & {c} ± 1 #2 $3 > 4'), '50 \\% of a\\_b \\& \\{c\\} $\\pm$ 1 \\#2 \\$3 $>$ 4')
  const tex = figuresTex(['node-count.svg'], ['Nodes: 5 %'])
  t.regex(tex, /\\includegraphics\[width=\\linewidth\]\{node-count\.pdf\}\n {2}\\caption\{Nodes: 5 \\%\}/)
})

test('a field of a heat map shows the interval of its value, if there is room', (t) => {
  const map = (rows: number): string =>
    heatMap({
      name: 'n',
      xName: 'x',
      yName: 'y',
      rows: Array.from({ length: rows }, (_, at) => String(at)),
      columns: ['c'],
      value: () => 5,
      spread: () => '± 0.2'
    })
  t.is(map(2).match(/>± 0\.2</g)?.length, 2)
  t.false(map(12).includes('±'))
})
