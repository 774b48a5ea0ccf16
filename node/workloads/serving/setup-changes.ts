/**
 * Pure state transitions of a service's setup, which is its plan (the user's configuration) plus its saved state. The
 * service saves the result before acting on it. A result of undefined means no change.
 * Each update is a new generation. `earlier` lists the previous generations, `hasAnswered` says whether the current one
 * has ever responded, and `takenBack` records an update that was rolled back.
 */
import { isDeepStrictEqual } from 'node:util'
import { ownValue } from '../../../protocol/own-value.ts'
import type { ContextLengths, ModelList } from '../base/replicas/model-list.ts'
import type { ServicePlan, ServiceSetup } from './setup.ts'

/** Applies a change, such as a new replica count. Also clears `failure`, so that a failed service is retried. */
export function applySetupChange({ failure: _, ...setup }: ServiceSetup, change: Partial<ServicePlan>): ServiceSetup {
  return { ...setup, ...change }
}

/** Scales the service to zero if its end time has passed. Returns undefined otherwise. */
export function scaleToZeroIfExpired(setup: ServiceSetup, nowAt: number): ServiceSetup | undefined {
  return nowAt >= (setup.endsAt ?? Infinity) ? applySetupChange(setup, { replicas: 0, endsAt: undefined }) : undefined
}

/**
 * Replaces the plan, as a new generation.
 * @param runningGenerations the generations that still have running replicas
 */
export function withNewPlan(
  setup: ServiceSetup,
  plan: ServicePlan,
  runningGenerations: ReadonlySet<number>
): ServiceSetup {
  const {
    name,
    openedAt,
    generation,
    takenBack,
    earlier = [],
    models = [],
    port,
    health,
    loadMs,
    job,
    usedHours
  } = setup
  const stillRunning = earlier.filter((old) => runningGenerations.has(old.generation))
  const outgoing = { generation, port, health, loadMs, job }
  const nextGeneration = (takenBack?.generation ?? generation) + 1
  return {
    ...plan,
    name,
    openedAt,
    generation: nextGeneration,
    earlier: [...stillRunning, outgoing],
    models,
    ...(usedHours && { usedHours })
  }
}

/**
 * Returns the plan with a dataset added, replacing any with the same name.
 * @param sourcePaths the paths that the dataset was copied from
 */
export function withData(
  { failure: _, takenBack: _takenBack, hasAnswered: _hasAnswered, ...plan }: ServiceSetup,
  dataset: { name: string; path: string },
  sourcePaths: string[] = []
): ServicePlan {
  const data = [...(plan.job.data ?? []).filter(({ name }) => name !== dataset.name), dataset]
  return { ...plan, job: { ...plan.job, data, origin: { ...plan.job.origin, paths: sourcePaths } } }
}

/** Records what the ready replicas reveal: the models, their context lengths, and that the current generation works. */
export function withObservedState(
  setup: ServiceSetup,
  ready: ReadonlyArray<ModelList & { generation: number }>,
  tunedModels: ReadonlySet<string> | undefined
): ServiceSetup | undefined {
  const models = knownModels(setup, ready, tunedModels)
  const current = ready.filter(({ generation }) => generation === setup.generation)
  const contextLengths = knownContextLengths(setup, current)
  const hasAnswered = setup.hasAnswered === true || current.length > 0
  const isUnchanged =
    hasAnswered === (setup.hasAnswered === true) &&
    models.join('\n') === (setup.models ?? []).join('\n') &&
    isDeepStrictEqual(contextLengths, setup.contextLengths ?? {})
  return isUnchanged ? undefined : { ...setup, models, contextLengths, ...(hasAnswered ? { hasAnswered } : {}) }
}

/**
 * The models that a service accepts, even while no replica has them. A request for one starts a replica, or waits until
 * a new replica has loaded its fine-tuned models.
 * @param tunedModels the fine-tuned models that exist, or undefined if they are not known yet
 */
export function knownModels(
  { models = [] }: ServiceSetup,
  ready: ReadonlyArray<{ models: readonly string[] }>,
  tunedModels: ReadonlySet<string> | undefined
): string[] {
  const currentModels = ready.length > 0 ? modelsOf(ready) : models.filter((name) => !isTuned(name))
  const isMissing = (name: string): boolean =>
    isTuned(name) && tunedModels?.has(name) !== false && !currentModels.includes(name)
  return [...currentModels, ...models.filter(isMissing)]
}

/** The shortest context length of each model and of the service's name, since a request may go to any replica. */
export function knownContextLengths(setup: ServiceSetup, ready: readonly ModelList[]): ContextLengths {
  if (ready.length === 0) return setup.contextLengths ?? {}
  const shortest = new Map<string, number>()
  for (const { models, contextLengths } of ready)
    for (const name of [setup.name, ...models]) {
      const usesFirstModel = !models.includes(name) || isTuned(name)
      const length = ownValue(contextLengths, usesFirstModel ? (models[0] ?? '') : name)
      if (length !== undefined) shortest.set(name, Math.min(length, shortest.get(name) ?? length))
    }
  return Object.fromEntries(shortest)
}

/**
 * Handles a generation that fails to start: rolls back to the previous setup, or marks the service as failed if there
 * is none.
 * @param failedGeneration the generation that failed
 */
export function rollBackOrFail(
  setup: ServiceSetup,
  failedGeneration: number,
  failure: string,
  previousSetup: ServiceSetup | undefined
): ServiceSetup | undefined {
  const { generation, hasAnswered, models = [], usedHours } = setup
  // The user has updated the service in the meantime.
  if (generation !== failedGeneration) return undefined
  if (previousSetup === undefined) return { ...setup, failure }
  // The generation has responded in the meantime.
  if (hasAnswered === true) return undefined
  return { ...previousSetup, models, ...(usedHours && { usedHours }), takenBack: { generation, failure } }
}

/** Fine-tuned models have the prefix `ft:`, as in OpenAI's API. */
export function isTuned(model: string): boolean {
  return model.startsWith('ft:')
}

export function modelsOf(replicas: ReadonlyArray<{ models: readonly string[] }>): string[] {
  return [...new Set(replicas.flatMap(({ models }) => models))]
}
