/** Plots and tables of a result for papers: `figures/figures.tex` and `tables.tex`, which need the package booktabs. */
import { cellName } from '../experiment/cells.ts'
import type { Summary, SummaryCell, SummaryRow } from '../experiment/summary.ts'
import { intervalName, isHeadline, keyOf, nameOf, unitOf, withInterval } from '../experiment/table.ts'

/** With more cells than this, each has a row of its own for every value. */
const MAX_COLUMNS = 4

const SPECIAL: Readonly<Record<string, string>> = {
  '\\': '\\textbackslash{}',
  '~': '\\textasciitilde{}',
  '^': '\\textasciicircum{}',
  '±': '$\\pm$',
  '>': '$>$',
  '<': '$<$',
  '–': '--',
  '·': '$\\cdot$'
}

/** Text that LaTeX shows as it is. */
export function latex(text: string): string {
  return text.replaceAll(/[\\~^±<>–·&%$#_{}]/g, (letter) => SPECIAL[letter] ?? `\\${letter}`)
}

/** The text of `figures.tex`: a LaTeX `figure` environment for each plot. @param captions in the same order */
export function figuresTex(files: readonly string[], captions: readonly string[]): string {
  return files
    .map((file, index) => {
      const name = file.replace(/\.svg$/, '')
      return `\\begin{figure}\n  \\centering\n  \\includegraphics[width=\\linewidth]{${name}.pdf}\n  \\caption{${latex(captions[index] ?? name)}}\n  \\label{fig:${name}}\n\\end{figure}\n`
    })
    .join('\n')
}

/** The main values as a table. @param note what all captions end with */
export function tableTex({ cells, name }: Summary, note: string): string {
  const keys = [
    ...new Map(cells.flatMap(({ rows }) => rows.filter(isHeadline)).map((row) => [keyOf(row), row])).values()
  ]
  const isWide = cells.length > MAX_COLUMNS
  const values = cells.map(({ seeds }) => intervalName(seeds.length))
  const heads = isWide ? ['cell', values[0] ?? ''] : cells.map((cell, at) => cellName(cell) || (values[at] ?? ''))
  const find = (cell: SummaryCell, key: SummaryRow): string => {
    const row = cell.rows.find((each) => keyOf(each) === keyOf(key))
    return row === undefined ? '–' : withInterval(row)
  }
  const lines = keys.flatMap((key) =>
    isWide
      ? cells.map((cell, at) => [at === 0 ? nameOf(key) : '', cellName(cell), find(cell, key), unitOf(key.unit)])
      : [[nameOf(key), ...cells.map((cell) => find(cell, key)), unitOf(key.unit)]]
  )
  const row = (fields: readonly string[]): string => `  ${fields.map(latex).join(' & ')} \\\\`
  return [
    '\\begin{table}',
    `  \\caption{${latex(`${name}: ${values[0] ?? 'mean'}. ${note}`)}}`,
    `  \\begin{tabular}{l${(isWide ? ['l', 'r'] : heads.map(() => 'r')).join('')}l}`,
    '  \\toprule',
    row(['metric', ...heads, 'unit']),
    '  \\midrule',
    ...lines.map(row),
    '  \\bottomrule',
    '  \\end{tabular}',
    '\\end{table}',
    ''
  ].join('\n')
}
