/** Made-up deputies, for tests of the lists and lookups. */
import type { ListedJob } from '../jobs/job.ts'
import type { WorkloadRow } from '../workloads/list/rows.ts'
import type { ServiceView } from '../workloads/serving/setup.ts'
import type { Section, SectionName } from './list.ts'
import type { DeputyView } from './own/schema.ts'

export function mapRowOf(name: string, submittedAt: number): WorkloadRow {
  const progress = { done: 3, failed: 0, total: 8 }
  return { kind: 'map', name, state: 'running', note: '', progress, command: ['echo'], providers: [], submittedAt }
}

export function serviceViewOf(name: string): ServiceView {
  const url = `http://127.0.0.1:1/${name}`
  return {
    name,
    url,
    state: 'ready',
    note: '',
    models: [name],
    wanted: 1,
    generation: 1,
    replicas: [],
    openedAt: 1,
    version: 1
  }
}

/** An idle deputy on gpubox, with single jobs. `list` replaces sections of its report. */
export function deputyViewOf(
  jobs: ListedJob[],
  change: Partial<DeputyView> = {},
  list: Partial<Record<SectionName, Section<unknown>>> = {}
): DeputyView {
  const section = (rows: unknown[] = []): Section<unknown> => ({ rows, lacks: 'none' })
  const sections = {
    rows: section(jobs),
    jobs: section(jobs),
    maps: section(),
    studies: section(),
    steps: section(),
    services: section()
  }
  return {
    host: { peer: 'host', name: 'gpubox' },
    since: 1,
    state: 'idle',
    seenAt: Date.now(),
    report: { at: 1, peer: 'deputy', isBusy: false, uncollected: [], list: { ...sections, ...list } },
    warnings: [],
    ...change
  }
}
