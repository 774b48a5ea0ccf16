/** Sets up studies on a node with pretended jobs, for tests. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { mock } from 'node:test'
import type { ExecutionContext } from 'ava'
import type { StudyPlan } from '../../../protocol/tune/study.ts'
import { PLAIN_PROGRAM } from '../../../protocol/messages/messages.ts'
import { Journal } from '../base/journal.ts'
import { FakeNode, type FakeOptions } from './_fake-node.ts'
import { Studies, type StudiesOptions, type StudySubmission } from './studies.ts'
import type { StudyView } from './view.ts'

export const PLAN: StudyPlan = {
  space: { rate: { type: 'log', min: 1e-4, max: 1 } },
  searcher: { name: 'random', seed: 5 },
  metric: 'loss',
  mode: 'min',
  trials: 12,
  asha: { grace: 1, max: 9, eta: 3 },
  parallel: 0,
  maxLosses: 5,
  maxFailures: 3
}
const NEEDS = {
  nodes: 1,
  gpus: undefined,
  cpus: 1,
  memoryMib: 100,
  region: '',
  maxPriceMicroPerGpuHour: 0,
  acceptClaimed: false,
  durationMs: 0,
  termMs: 1000,
  ...PLAIN_PROGRAM,
  ray: '',
  python: ''
}

/** A loss that falls with the steps and is smallest at a rate of 0.01. */
export const learning = ({ rate = 1 }: Record<string, number>, step: number): number =>
  Math.abs(Math.log10(rate) + 2) + 1 / step

/** Makes a program's folder, a node double, and a function that opens studies on it. */
export function setUp(t: ExecutionContext, options: Partial<FakeOptions> = {}) {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-studies-'))
  writeFileSync(join(dir, 'trial.py'), 'print(1)\n')
  writeFileSync(join(dir, '.swarmignore'), 'data\n')
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  const node = new FakeNode({ providers: 3, steps: 9, program: learning, ...options })
  t.teardown(() => node.close())
  const make = (more: Partial<StudiesOptions> = {}) => {
    const studies = new Studies({
      node: node as never,
      dataDir: join(dir, 'data'),
      maxArchiveBytes: () => 1e6,
      ...more
    })
    t.teardown(async () => await studies.close())
    return studies
  }
  const submission = (change: Partial<StudyPlan> = {}): StudySubmission => ({
    name: 'digits',
    plan: { ...PLAN, ...change },
    job: { needs: NEEDS, command: ['python', 'trial.py'] },
    dir,
    env: { SECRET: 'of the user' },
    output: join(dir, 'out'),
    reportTimeoutMs: 60_000
  })
  return { dir, node, make, submission }
}

/** Waits for a view of the study for which `done` is true. */
export async function until(studies: Studies, done: (view: StudyView) => boolean): Promise<StudyView> {
  let view = await studies.view('digits')
  while (!done(view)) view = await studies.wait('digits', view.version, AbortSignal.timeout(20_000))
  return view
}

/** Whether the study no longer runs. */
export const isOver = ({ state }: StudyView): boolean => state !== 'running'

/**
 * Calls `check` before a journal below `dir` gets a line. If it throws, the line is not written. Only for serial tests.
 * Returns a function that ends this.
 */
export function beforeAppend(t: ExecutionContext, dir: string, check: (line: string) => void): () => void {
  const append = Journal.prototype.append
  const replaced = mock.method(Journal.prototype, 'append', function (this: Journal, line: string) {
    if (this.file.startsWith(dir)) check(line)
    append.call(this, line)
  })
  const restore = (): void => replaced.mock.restore()
  t.teardown(restore)
  return restore
}
