/** The scenarios of every release still give the same traces, and its results the same metrics. */
import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import test from 'ava'
import { planExperiment, resultTexts, runExperiment } from './experiment.ts'
import { editionOf } from './manifest.ts'
import { readManifest } from './manifest-file.ts'
import { readScenario } from './read.ts'
import { hashOf, SCENARIOS } from './trace-hashes.ts'

/** A line each: scenario, how much virtual time of it is run, and the hash of its trace. */
const GOLDEN = new URL('trace-hashes.golden.txt', import.meta.url)
const lines = readFileSync(GOLDEN, 'utf8').trim().split('\n')

for (const line of lines) {
  const [file = '', untilMs = '', hash = ''] = line.split(' ')
  test(`${file} has the trace that it had when it was released`, async (t) => {
    const { file: read, folder } = readScenario(`${SCENARIOS}/${file}`)
    const { sweep: _, ...own } = read
    t.is((await hashOf({ name: file, seed: own.seed ?? 1, file: own, folder, untilMs: Number(untilMs) })).hash, hash)
  })
}

for (const edition of ['first', 'second'])
  test(`the files of a result of the ${edition} edition of metrics are made again, byte by byte`, async (t) => {
    const { manifest, read, cells } = readManifest(
      fileURLToPath(new URL(`released/${edition}-edition.json`, import.meta.url))
    )
    const experiment = { ...planExperiment(read, cells, manifest.seeds, 1), edition: editionOf(manifest) }
    const texts = resultTexts(experiment, await runExperiment(experiment))
    t.deepEqual(
      manifest.results.map(({ file }) => hash('sha256', texts[file] ?? '')),
      manifest.results.map((each) => each.sha256)
    )
  })
