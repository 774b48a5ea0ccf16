/** `manifest.json`: everything that is needed to repeat an experiment and to check that the results are the same. */
import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { cpus, totalmem } from 'node:os'
import { join, relative, resolve } from 'node:path'
import { CODE_FOLDER as ROOT, sourceOf } from '../../node/core/installation.ts'
import { EDITION, type Edition } from '../sim/edition.ts'
import type { Scenario } from '../sim/scenario/scenario.ts'
import type { Cell, SweepValue } from './cells.ts'
import type { DataFile } from './files.ts'
import type { RunOutcome } from './outcome.ts'
import type { ScenarioFile } from './schema.ts'

export const MANIFEST_FORMAT = 'swarm-sim-manifest/1'

/** A result file beside the manifest. */
export interface ResultFile {
  file: string
  bytes: number
  sha256: string
}

/** One run. */
export interface ManifestRun {
  cell: number
  rep: number
  seed: number
  traceHash: string
  scheduleSha256: string
  events: number
  virtualMs: number
  partial: boolean
  violations: number
  /** Why jobs ended, and how many did. Absent in manifests of version 0.1.0. */
  ends?: Record<string, number>
  wallMs: number
  cpuMs: number
}

/** One cell: the values that were set, the scenario file with them, and the scenario that it resolves to. */
export interface ManifestCell {
  cell: number
  parameters: Readonly<Record<string, SweepValue>>
  file: ScenarioFile
  sha256: string
  resolved: unknown
}

/**
 * Content of the file. Wall-clock times and the machine are in no other result file, so that those are equal on every
 * machine.
 */
export interface Manifest {
  format: typeof MANIFEST_FORMAT
  /** Edition of the metrics. The first has no name. */
  edition?: Edition
  name: string
  partial: boolean
  createdAt: string
  commandLine: string[]
  code: { commit: string; dirty: boolean; lockfileSha256: string }
  machine: { node: string; v8: string; platform: string; cpu: string; cores: number; memoryBytes: number }
  /**
   * Paths are relative to the project's folder if they are within it. `copy` is the folder beside this file that has what
   * the scenario reads; absent if it reads nothing, and in older manifests.
   */
  scenario: { path: string; folder: string; copy?: string }
  seeds: number[]
  workers: number
  data: DataFile[]
  cells: ManifestCell[]
  runs: ManifestRun[]
  totals: { wallMs: number; cpuMs: number; maxRssBytes: number; events: number }
  results: ResultFile[]
}

/** What `makeManifest` needs to know of an experiment. */
export interface ManifestParts {
  name: string
  partial: boolean
  path: string
  folder: string
  copy: string | undefined
  seeds: number[]
  workers: number
  cells: ReadonlyArray<{ cell: Cell; scenario: Scenario; data: readonly DataFile[] }>
  outcomes: readonly RunOutcome[]
  wallMs: number
  results: ResultFile[]
}

/** Makes a manifest. The commit, the lockfile's hash and the machine are looked up here. */
export function makeManifest(parts: ManifestParts): Manifest {
  const { name, partial, path, folder, copy, seeds, workers, cells, outcomes, wallMs, results } = parts
  const data = new Map(cells.flatMap((each) => each.data.map((file) => [file.path, file] as const)))
  return {
    format: MANIFEST_FORMAT,
    edition: EDITION,
    name,
    partial,
    createdAt: new Date().toISOString(),
    commandLine: ['swarm-testnet', ...process.argv.slice(2)],
    code: codeOf(),
    machine: machineOf(),
    scenario: {
      path: relativeToProject(resolve(path)),
      folder: relativeToProject(folder),
      ...(copy === undefined ? {} : { copy })
    },
    seeds,
    workers,
    data: [...data.values()],
    cells: cells.map(({ cell, scenario }) => ({
      cell: cell.index,
      parameters: cell.parameters,
      file: cell.file,
      sha256: hash('sha256', canonical(cell.file)),
      resolved: plainScenario(scenario)
    })),
    runs: outcomes.map((each) => ({
      cell: each.cell,
      rep: each.rep,
      seed: each.seed,
      traceHash: each.traceHash,
      scheduleSha256: each.scheduleHash,
      events: each.events,
      virtualMs: each.endedMs,
      partial: each.partial,
      violations: each.violations.length,
      ends: each.ends,
      wallMs: each.wallMs,
      cpuMs: each.cpuMs
    })),
    totals: {
      wallMs: Math.round(wallMs),
      cpuMs: outcomes.reduce((sum, { cpuMs }) => sum + cpuMs, 0),
      maxRssBytes: process.resourceUsage().maxRSS * 1024,
      events: outcomes.reduce((sum, { events }) => sum + events, 0)
    },
    results
  }
}

/** The edition of a result's metrics. */
export function editionOf({ edition = 1 }: Pick<Manifest, 'edition'>): Edition {
  return edition
}

/** JSON with sorted keys, so that equal values have equal hashes. */
export function canonical(value: unknown): string {
  return JSON.stringify(value, (_, inner: unknown) =>
    inner !== null && typeof inner === 'object' && !Array.isArray(inner)
      ? Object.fromEntries(Object.entries(inner).sort(([a], [b]) => (a < b ? -1 : 1)))
      : inner
  )
}

/** The absolute path of the folder that a manifest's scenario was read from. */
export function folderOf({ scenario }: Manifest): string {
  return resolve(ROOT, scenario.folder)
}

function relativeToProject(path: string): string {
  const inside = relative(ROOT, path)
  return inside.startsWith('..') ? path : inside === '' ? '.' : inside
}

/**
 * A resolved scenario in a form that JSON can hold: distributions become name and mean, schedules and long tables size
 * and hash, Infinity the word `unlimited`.
 */
export function plainScenario(scenario: Scenario): unknown {
  const plain = (_: string, value: unknown): unknown => {
    if (value === Infinity) return 'unlimited'
    if (value === null || typeof value !== 'object') return value
    if ('cdf' in value && 'mean' in value && 'name' in value) return { name: value.name, mean: value.mean }
    if ('format' in value && 'events' in value)
      return {
        format: value.format,
        events: (value.events as unknown[]).length,
        sha256: hash('sha256', canonical(value))
      }
    if (Array.isArray(value) && value.length > 64)
      return { length: value.length, sha256: hash('sha256', canonical(value)) }
    return value
  }
  return JSON.parse(JSON.stringify(scenario, plain)) as unknown
}

/** The machine and the Node that run this. */
export function machineOf(): Manifest['machine'] {
  return {
    node: process.version,
    v8: process.versions.v8,
    platform: `${process.platform} ${process.arch}`,
    cpu: cpus()[0]?.model.trim() ?? '',
    cores: cpus().length,
    memoryBytes: totalmem()
  }
}

let code: Manifest['code'] | undefined

/**
 * The commit that runs and whether files were changed. It is looked up once, at the first call, because results may be
 * written into the work tree later.
 */
export function codeOf(): Manifest['code'] {
  code ??= { ...sourceOf(), lockfileSha256: hash('sha256', readFileSync(join(ROOT, 'package-lock.json'))) }
  return code
}
