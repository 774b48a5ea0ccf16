/** `manifest.json`: everything that is needed to repeat an experiment and to check that the results are the same. */
import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { cpus, totalmem } from 'node:os'
import { join, relative, resolve } from 'node:path'
import { CODE_FOLDER as ROOT, sourceOf } from '../../node/core/installation.ts'
import type { Scenario } from '../sim/scenario/scenario.ts'
import type { Cell, SweepValue } from './cells.ts'
import type { DataFile } from './files.ts'
import type { RunOutcome } from './outcome.ts'
import type { ScenarioFile } from './schema.ts'
import { isWithin } from '../../node/machine/privileged/host/within.ts'

export const MANIFEST_FORMAT = 'swarm-sim-manifest/1'

/** A result file in the manifest's directory. */
export interface ResultFile {
  file: string
  bytes: number
  sha256: string
}

/** One run. */
export interface ManifestRun {
  cell: number
  /** The replication index. */
  rep: number
  seed: number
  traceHash: string
  scheduleSha256: string
  events: number
  virtualMs: number
  /** True if the run was stopped early. */
  partial: boolean
  violations: number
  /** Job counts, keyed by end cause. */
  ends?: Record<string, number>
  wallMs: number
  cpuMs: number
}

/**
 * One cell (parameter combination) of the sweep: its overrides, the scenario file with them applied, and the resolved
 * scenario.
 */
export interface ManifestCell {
  cell: number
  parameters: Readonly<Record<string, SweepValue>>
  file: ScenarioFile
  sha256: string
  resolved: unknown
}

/**
 * The contents of `manifest.json`. No other result file holds wall-clock times or machine details, so the others are
 * identical on every machine.
 */
export interface Manifest {
  format: typeof MANIFEST_FORMAT
  name: string
  partial: boolean
  createdAt: string
  commandLine: string[]
  code: { commit: string; dirty: boolean; lockfileSha256: string }
  machine: { node: string; v8: string; platform: string; cpu: string; cores: number; memoryBytes: number }
  /**
   * Paths inside the project are relative to its root. `copy` is the directory next to this file that holds copies of
   * the scenario's inputs. It is absent if none were copied.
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

/** The input of `makeManifest`. */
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
    name,
    partial,
    createdAt: new Date().toISOString(),
    commandLine: ['swarm-testnet', ...process.argv.slice(2)],
    code: currentCodeVersion(),
    machine: describeMachine(),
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
      sha256: hash('sha256', canonicalSortedJson(cell.file)),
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

/** JSON with sorted keys, so that equal values have equal hashes. */
export function canonicalSortedJson(value: unknown): string {
  return JSON.stringify(value, (_, inner: unknown) =>
    inner !== null && typeof inner === 'object' && !Array.isArray(inner)
      ? Object.fromEntries(Object.entries(inner).sort(([a], [b]) => (a < b ? -1 : 1)))
      : inner
  )
}

/** The absolute path of the directory from which a manifest's scenario was read. */
export function folderOf({ scenario }: Manifest): string {
  return resolve(ROOT, scenario.folder)
}

function relativeToProject(path: string): string {
  return isWithin(resolve(path), ROOT) ? relative(ROOT, path) || '.' : path
}

/**
 * Converts a resolved scenario to a JSON-safe form. Distributions become a name and mean, schedules and long arrays
 * become a size and hash, and Infinity becomes `unlimited`.
 */
export function plainScenario(scenario: Scenario): unknown {
  const replacer = (_: string, value: unknown): unknown => {
    if (value === Infinity) return 'unlimited'
    if (value === null || typeof value !== 'object') return value
    if ('cdf' in value && 'mean' in value && 'name' in value) return { name: value.name, mean: value.mean }
    if ('format' in value && 'events' in value)
      return {
        format: value.format,
        events: (value.events as unknown[]).length,
        sha256: hash('sha256', canonicalSortedJson(value))
      }
    if (Array.isArray(value) && value.length > 64)
      return { length: value.length, sha256: hash('sha256', canonicalSortedJson(value)) }
    return value
  }
  return JSON.parse(JSON.stringify(scenario, replacer)) as unknown
}

/** Describes this machine and its Node.js version. */
export function describeMachine(): Manifest['machine'] {
  return {
    node: process.version,
    v8: process.versions.v8,
    platform: `${process.platform} ${process.arch}`,
    cpu: cpus()[0]?.model.trim() ?? '',
    cores: cpus().length,
    memoryBytes: totalmem()
  }
}

let cachedCodeVersion: Manifest['code'] | undefined

/**
 * The running code's commit, dirty flag and lockfile hash. Cached on the first call, because writing results into the
 * work tree could make it dirty later.
 */
export function currentCodeVersion(): Manifest['code'] {
  cachedCodeVersion ??= { ...sourceOf(), lockfileSha256: hash('sha256', readFileSync(join(ROOT, 'package-lock.json'))) }
  return cachedCodeVersion
}
