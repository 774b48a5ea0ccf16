/** Writes the result files of an experiment into its folder. */
import { hash } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { type Experiment, type ExperimentResult, resultTexts } from '../experiment/experiment.ts'
import { copyInputs, inputsOf } from '../experiment/inputs.ts'
import { makeManifest, type ResultFile } from '../experiment/manifest.ts'
import { moveEarlierResults } from '../experiment/out-folder.ts'
import { captionsIn, plotsIn } from './plot-files.ts'
import { figuresTex, tableTex } from './latex.ts'
import { writeReport } from './report.ts'
import { captionNote } from './subtitle.ts'

export interface Written {
  /** The folder to which the files of an earlier experiment were moved, if there were any. */
  aside: string | undefined
  /** Letters that no font here has. They are boxes in the PDF files. */
  missingLetters: string
}

/**
 * Writes summary.json, metrics.csv, report.html with its plots, and manifest.json, with copies of what the scenario reads.
 * @param goesOn the folder has an unfinished result of the same experiment, which is replaced
 */
export async function writeExperiment(
  folder: string,
  experiment: Experiment,
  finished: ExperimentResult,
  goesOn = false
): Promise<Written> {
  mkdirSync(folder, { recursive: true })
  const { read, cells, seeds, workers } = experiment
  const { summary, outcomes, wallMs } = finished
  const texts = resultTexts(experiment, finished)
  const aside = goesOn ? undefined : moveEarlierResults(folder, texts['summary.json'] ?? '')
  const results = Object.entries(texts).map(([file, text]) => written(folder, file, text))
  const { name } = read.file
  const partial = summary.partial
  const inputs = inputsOf(
    read.folder,
    cells.flatMap(({ data }) => data.map(({ path }) => path))
  )
  if (inputs !== undefined) copyInputs(inputs, folder)
  const scenario = { path: read.path, folder: read.folder, copy: inputs?.folder }
  const parts = { name, partial, ...scenario, seeds: [...seeds], workers, cells, outcomes }
  const manifest = makeManifest({ ...parts, wallMs, results })
  const page = writeReport({ experiment, finished, manifest })
  writeFileSync(join(folder, 'report.html'), page)
  writeFileSync(join(folder, 'manifest.json'), `${JSON.stringify(manifest, undefined, 2)}\n`)
  const plotFolder = join(folder, 'figures')
  mkdirSync(plotFolder, { recursive: true })
  const names = [...plotsIn(page).keys()]
  writeFileSync(join(plotFolder, 'figures.tex'), figuresTex(names, captionsIn(page)))
  writeFileSync(join(folder, 'tables.tex'), tableTex(summary, captionNote(experiment)))
  const { PdfWriter } = await import('./pdf.ts')
  const pdfs = new PdfWriter()
  const plots = plotsIn(page)
  pdfs.findFonts(plots.values())
  for (const [file, svg] of plots) {
    writeFileSync(join(plotFolder, file), svg)
    writeFileSync(join(plotFolder, file.replace(/svg$/, 'pdf')), await pdfs.draw(svg))
  }
  return { aside, missingLetters: [...pdfs.missing].join('') }
}

function written(folder: string, file: string, text: string): ResultFile {
  writeFileSync(join(folder, basename(file)), text)
  return { file, bytes: Buffer.byteLength(text), sha256: hash('sha256', text) }
}
