/** Writes the result files of an experiment into its folder. */
import { hash } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { type Experiment, type ExperimentResult, resultTexts } from '../experiment/experiment.ts'
import { copyInputs, inputsOf } from '../experiment/inputs.ts'
import { makeManifest, type ResultFile } from '../experiment/manifest.ts'
import { moveEarlierResults, hasForeignJobs } from '../experiment/out-folder.ts'
import { captionsIn, plotsIn } from './plot-files.ts'
import { figuresTex, tableTex } from './latex.ts'
import { renderReport } from './report.ts'
import { captionNote } from './subtitle.ts'

/**
 * Writes summary.json, metrics.csv, report.html and its plots, manifest.json, and copies of the scenario's inputs.
 * @param isResuming true if the folder holds a partial result of the same experiment, which is overwritten without a
 * backup
 * @returns notes for the user
 */
export async function writeExperiment(
  folder: string,
  experiment: Experiment,
  finished: ExperimentResult,
  isResuming = false
): Promise<string[]> {
  mkdirSync(folder, { recursive: true })
  const { read, cells, seeds, workers } = experiment
  const { summary, outcomes, wallMs } = finished
  const texts = resultTexts(experiment, finished)
  const keptJobs = 'jobs.csv' in texts && hasForeignJobs(folder)
  if (keptJobs) delete texts['jobs.csv']
  const backupDir = isResuming ? undefined : moveEarlierResults(folder, texts['summary.json'] ?? '')
  const results = Object.entries(texts).map(([file, text]) => writeResultFile(folder, file, text))
  const { name } = read.file
  const partial = summary.partial
  const inputs = inputsOf(
    read.folder,
    cells.flatMap(({ data }) => data.map(({ path }) => path))
  )
  if (inputs !== undefined) copyInputs(inputs, folder)
  const scenario = { path: read.path, folder: read.folder, copy: inputs?.folder }
  const manifestInput = { name, partial, ...scenario, seeds: [...seeds], workers, cells, outcomes }
  const manifest = makeManifest({ ...manifestInput, wallMs, results })
  const html = renderReport({ experiment, finished, manifest })
  writeFileSync(join(folder, 'report.html'), html)
  writeFileSync(join(folder, 'manifest.json'), `${JSON.stringify(manifest, undefined, 2)}\n`)
  const plotFolder = join(folder, 'figures')
  mkdirSync(plotFolder, { recursive: true })
  const names = [...plotsIn(html).keys()]
  writeFileSync(join(plotFolder, 'figures.tex'), figuresTex(names, captionsIn(html)))
  writeFileSync(join(folder, 'tables.tex'), tableTex(summary, captionNote(experiment)))
  const { PdfWriter } = await import('./pdf.ts')
  const pdfs = new PdfWriter()
  const plots = plotsIn(html)
  pdfs.findFonts(plots.values())
  for (const [file, svg] of plots) {
    writeFileSync(join(plotFolder, file), svg)
    writeFileSync(join(plotFolder, file.replace(/svg$/, 'pdf')), await pdfs.draw(svg))
  }
  const notes = [
    backupDir !== undefined && `earlier results were moved to ${backupDir}`,
    keptJobs &&
      `warning: ${folder} has a jobs.csv of yours, so the table of jobs was not written; choose another --out`,
    pdfs.missing.size > 0 &&
      `no installed font has ${[...pdfs.missing].join('')}: figures/*.pdf show boxes instead. Install a font that has them, and run this again`
  ]
  return notes.filter((note) => note !== false)
}

function writeResultFile(folder: string, file: string, text: string): ResultFile {
  writeFileSync(join(folder, basename(file)), text)
  return { file, bytes: Buffer.byteLength(text), sha256: hash('sha256', text) }
}
