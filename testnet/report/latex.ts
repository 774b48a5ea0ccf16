/**
 * Exports a result's plots and tables for papers, as `figures/figures.tex` and `tables.tex`. Requires the booktabs
 * package.
 */
import { cellName } from '../experiment/cells.ts'
import type { Summary, SummaryCell, SummaryRow } from '../experiment/summary.ts'
import { intervalName, isHeadline, keyOf, nameOf, unitOf, withInterval } from '../experiment/table.ts'

/**
 * Up to this many sweep cells (parameter combinations) are shown as columns. With more, each gets its own row per
 * metric.
 */
const MAX_COLUMNS = 4

const LATEX_ESCAPES: Readonly<Record<string, string>> = {
  '\\': '\\textbackslash{}',
  '~': '\\textasciitilde{}',
  '^': '\\textasciicircum{}',
  '±': '$\\pm$',
  '>': '$>$',
  '<': '$<$',
  '–': '--',
  '·': '$\\cdot$'
}

/** Escapes text for LaTeX. */
export function escapeLatex(text: string): string {
  return text.replaceAll(/[\\~^±<>–·&%$#_{}]/g, (char) => LATEX_ESCAPES[char] ?? `\\${char}`)
}

/**
 * The contents of `figures.tex`: a LaTeX `figure` environment for each plot.
 * @param captions in the same order as `files`
 */
export function figuresTex(files: readonly string[], captions: readonly string[]): string {
  return files
    .map((file, index) => {
      const name = file.replace(/\.svg$/, '')
      return `\\begin{figure}\n  \\centering\n  \\includegraphics[width=\\linewidth]{${name}.pdf}\n  \\caption{${escapeLatex(captions[index] ?? name)}}\n  \\label{fig:${name}}\n\\end{figure}\n`
    })
    .join('\n')
}

/**
 * Renders the headline metrics as a table.
 * @param note appended to the caption
 */
export function tableTex({ cells, name }: Summary, note: string): string {
  const headlineRows = [
    ...new Map(cells.flatMap(({ rows }) => rows.filter(isHeadline)).map((row) => [keyOf(row), row])).values()
  ]
  const hasManyCells = cells.length > MAX_COLUMNS
  const valueHeaders = cells.map(({ seeds }) => intervalName(seeds.length))
  const headers = hasManyCells
    ? ['cell', valueHeaders[0] ?? '']
    : cells.map((cell, at) => cellName(cell) || (valueHeaders[at] ?? ''))
  const formatValue = (cell: SummaryCell, metricRow: SummaryRow): string => {
    const row = cell.rows.find((each) => keyOf(each) === keyOf(metricRow))
    return row === undefined ? '–' : withInterval(row)
  }
  const lines = headlineRows.flatMap((metricRow) =>
    hasManyCells
      ? cells.map((cell, at) => [
          at === 0 ? nameOf(metricRow) : '',
          cellName(cell),
          formatValue(cell, metricRow),
          unitOf(metricRow.unit)
        ])
      : [[nameOf(metricRow), ...cells.map((cell) => formatValue(cell, metricRow)), unitOf(metricRow.unit)]]
  )
  const row = (fields: readonly string[]): string => `  ${fields.map(escapeLatex).join(' & ')} \\\\`
  return [
    '\\begin{table}',
    `  \\caption{${escapeLatex(`${name}: ${valueHeaders[0] ?? 'mean'}. ${note}`)}}`,
    `  \\begin{tabular}{l${(hasManyCells ? ['l', 'r'] : headers.map(() => 'r')).join('')}l}`,
    '  \\toprule',
    row(['metric', ...headers, 'unit']),
    '  \\midrule',
    ...lines.map(row),
    '  \\bottomrule',
    '  \\end{tabular}',
    '\\end{table}',
    ''
  ].join('\n')
}
