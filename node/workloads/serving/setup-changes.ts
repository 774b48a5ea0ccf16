/**
 * How the setup of a service changes. These functions decide and do nothing else: a service saves what they return before it
 * goes by it. Where they return undefined, nothing changes.
 */
import type { ServicePlan, ServiceSetup } from './setup.ts'

/** Has for example another number of replicas. A service that was given up is tried again. */
export function changed({ failure: _, ...kept }: ServiceSetup, change: Partial<ServicePlan>): ServiceSetup {
  return { ...kept, ...change }
}

/** Has no replicas any more, if its time is over. Undefined if it is not. */
export function restingAfterEnd(setup: ServiceSetup, nowAt: number): ServiceSetup | undefined {
  return nowAt >= (setup.endsAt ?? Infinity) ? changed(setup, { replicas: 0, endsAt: undefined }) : undefined
}

/** Has another plan. @param running the programs whose replicas still run, by their generations */
export function replaced(setup: ServiceSetup, plan: ServicePlan, running: ReadonlySet<number>): ServiceSetup {
  const { name, openedAt, generation, takenBack, earlier = [], models = [], port, health, loadMs, job } = setup
  const kept = earlier.filter((old) => running.has(old.generation))
  const last = { generation, port, health, loadMs, job }
  const next = (takenBack?.generation ?? generation) + 1
  return { ...plan, name, openedAt, generation: next, earlier: [...kept, last], models }
}

/** The plan with another data set, in the place of one with the same name. @param madeFrom the paths that it copies */
export function withData(
  { failure: _, takenBack: _before, hasAnswered: _old, ...plan }: ServiceSetup,
  set: { name: string; path: string },
  madeFrom: string[] = []
): ServicePlan {
  const data = [...(plan.job.data ?? []).filter(({ name }) => name !== set.name), set]
  return { ...plan, job: { ...plan.job, data, origin: { ...plan.job.origin, paths: madeFrom } } }
}

/** What the replicas that are ready show: the names of models, and that the current program runs. */
export function observed(
  setup: ServiceSetup,
  ready: ReadonlyArray<{ generation: number; models: readonly string[] }>,
  tuned: ReadonlySet<string> | undefined
): ServiceSetup | undefined {
  const models = knownModels(setup, ready, tuned)
  const hasAnswered = setup.hasAnswered === true || ready.some(({ generation }) => generation === setup.generation)
  const isKnown = hasAnswered === (setup.hasAnswered === true) && models.join('\n') === (setup.models ?? []).join('\n')
  return isKnown ? undefined : { ...setup, models, ...(hasAnswered ? { hasAnswered } : {}) }
}

/**
 * The models that a service answers to, also while no replica has them: a request for one of them starts a replica, or waits
 * until a new one has been given its fine-tuned models.
 * @param tuned the fine-tuned models that there are. Undefined until somebody has said it
 */
export function knownModels(
  { models = [] }: ServiceSetup,
  ready: ReadonlyArray<{ models: readonly string[] }>,
  tuned: ReadonlySet<string> | undefined
): string[] {
  const found = ready.length > 0 ? modelsOf(ready) : models.filter((name) => !isTuned(name))
  const isMissing = (name: string): boolean => isTuned(name) && tuned?.has(name) !== false && !found.includes(name)
  return [...found, ...models.filter(isMissing)]
}

/**
 * A program does not run. The one before takes its place again, if there is one.
 * @param failed the generation of the program
 */
export function givenUp(
  setup: ServiceSetup,
  failed: number,
  failure: string,
  before: ServiceSetup | undefined
): ServiceSetup | undefined {
  const { generation, hasAnswered, models = [] } = setup
  // Its user has changed it in the meantime.
  if (generation !== failed) return undefined
  if (before === undefined) return { ...setup, failure }
  // It has answered in the meantime.
  if (hasAnswered === true) return undefined
  return { ...before, models, takenBack: { generation, failure } }
}

/** OpenAI's API has such names for fine-tuned models. */
export function isTuned(model: string): boolean {
  return model.startsWith('ft:')
}

export function modelsOf(replicas: ReadonlyArray<{ models: readonly string[] }>): string[] {
  return [...new Set(replicas.flatMap(({ models }) => models))]
}
