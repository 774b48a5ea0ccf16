/** Schedules a pipeline's steps by their dependencies. */

export const StepPhase = {
  /** Its dependencies have not finished. */
  waiting: 'waiting',
  running: 'running',
  done: 'done',
  failed: 'failed',
  /** It will not run, or was stopped, because a dependency or all of its dependents failed. */
  skipped: 'skipped',
  /** The user has stopped it. */
  stopped: 'stopped'
} as const
export type StepPhase = (typeof StepPhase)[keyof typeof StepPhase]

export interface Step {
  name: string
  /** The steps that must succeed first. */
  after: readonly string[]
  /** Whether its result is downloaded for the user. Otherwise it matters only to later steps. */
  isWanted: boolean
  phase: StepPhase
}

/** The steps to start, stop and skip now, by name. */
export interface StepActions {
  start: string[]
  /** Running steps that are no longer needed. */
  stop: string[]
  /** Waiting steps that will never run. */
  skip: string[]
}

/** A dependency cycle, with each step before its dependent. Undefined if there is none. */
export function findCycle(steps: ReadonlyArray<Pick<Step, 'name' | 'after'>>): string[] | undefined {
  const byName = new Map(steps.map((step) => [step.name, step]))
  const acyclic = new Set<string>()
  const search = (name: string, path: readonly string[]): string[] | undefined => {
    if (path.includes(name)) return [...path.slice(path.indexOf(name)), name].toReversed()
    if (acyclic.has(name)) return undefined
    for (const dependency of byName.get(name)?.after ?? []) {
      const cycle = search(dependency, [...path, name])
      if (cycle !== undefined) return cycle
    }
    acyclic.add(name)
    return undefined
  }
  for (const { name } of steps) {
    const cycle = search(name, [])
    if (cycle !== undefined) return cycle
  }
  return undefined
}

/** Sorts steps topologically. Throws on a cycle. */
export function sortByDependencies<S extends Pick<Step, 'name' | 'after'>>(steps: readonly S[]): S[] {
  const placed = new Set<string>()
  const ordered: S[] = []
  const stepNames = new Set(steps.map(({ name }) => name))
  while (ordered.length < steps.length) {
    const next = steps.filter(
      ({ name, after }) =>
        !placed.has(name) && after.every((dependency) => placed.has(dependency) || !stepNames.has(dependency))
    )
    if (next.length === 0) throw new Error('these steps form a dependency cycle')
    for (const step of next) placed.add(step.name)
    ordered.push(...next)
  }
  return ordered
}

export function nextSteps(steps: readonly Step[]): StepActions {
  const phases = new Map(steps.map(({ name, phase }) => [name, phase]))
  const ordered = sortByDependencies(steps)
  const skip: string[] = []
  for (const { name, after, phase } of ordered) {
    if (phase !== StepPhase.waiting || !after.some((dependency) => hasFailed(phases.get(dependency)))) continue
    phases.set(name, StepPhase.skipped)
    skip.push(name)
  }
  const stop: string[] = []
  // In reverse order, so that skipping a step also skips the dependencies that only it needed.
  for (const { name, isWanted } of ordered.toReversed()) {
    const phase = phases.get(name)
    if (isWanted || (phase !== StepPhase.running && phase !== StepPhase.waiting)) continue
    const dependents = steps.filter(({ after }) => after.includes(name))
    if (dependents.some((dependent) => !hasFailed(phases.get(dependent.name)))) continue
    phases.set(name, StepPhase.skipped)
    if (phase === StepPhase.running) stop.push(name)
    else skip.push(name)
  }
  const start = steps.filter(
    ({ name, after }) =>
      phases.get(name) === StepPhase.waiting && after.every((dependency) => phases.get(dependency) === StepPhase.done)
  )
  return { start: start.map(({ name }) => name), stop, skip }
}

function hasFailed(phase: StepPhase | undefined): boolean {
  return phase === StepPhase.failed || phase === StepPhase.skipped || phase === StepPhase.stopped
}
