/** Resolves and validates the dependencies between a pipeline's steps. */
import { findCycle } from '../../../protocol/steps/order.ts'
import { jobInAddress } from '../../files/data/address.ts'
import { WorkloadError } from '../base/errors.ts'
import { findSources, type Source } from '../maps/inputs/sources.ts'
import type { StepSubmission } from './setup.ts'

type StepDependencies = Pick<StepSubmission, 'name' | 'after' | 'job' | 'map'>

/** Parses an input of the form `job:STEP/FILE`. Returns undefined for any other input. */
export function inputOfStep(input: string): { step: string; file: string } | undefined {
  const [, step = '', file = ''] = /^([^/]*)\/*(.*)$/.exec(jobInAddress(input) ?? '') ?? []
  return jobInAddress(input) === undefined ? undefined : { step, file }
}

/** The step whose result provides a map's inputs. */
export function stepOfInputs({ map }: Pick<StepSubmission, 'map'>): string | undefined {
  return inputOfStep(map?.inputs[0] ?? '')?.step
}

/** Resolves a map's inputs, unless they are produced by another step. @throws WorkloadError INPUT */
export async function sourcesOf(
  { map }: Pick<StepSubmission, 'map'>,
  results: readonly string[],
  warn: (warning: string) => void
): Promise<Source[]> {
  if (map === undefined || stepOfInputs({ map }) !== undefined) return []
  return await findSources(map.inputs, { ...map, results, warn })
}

/** The names of steps or jobs whose results a step reads. */
export function resultsReadBy({ job, map }: Pick<StepSubmission, 'job' | 'map'>): string[] {
  const asData = (job.data ?? []).flatMap(({ path = '' }) => jobInAddress(path) ?? [])
  const asInputs = stepOfInputs({ map })
  return asInputs === undefined ? asData : [...asData, asInputs]
}

/** The steps that must finish before this one starts. */
export function dependenciesOf(step: StepDependencies, all: ReadonlyArray<Pick<StepDependencies, 'name'>>): string[] {
  const names = new Set(all.map(({ name }) => name))
  return [...new Set([...step.after, ...resultsReadBy(step)])].filter((name) => names.has(name))
}

/** Whether a step's result is a final output for the user, rather than only an input of later steps. */
export function isWanted({ name, job }: StepDependencies, all: readonly StepDependencies[]): boolean {
  return job.result === undefined
    ? !all.some((other) => resultsReadBy(other).includes(name))
    : job.result !== 'provider'
}

/**
 * Checks for duplicate names, cycles and unknown dependencies.
 * @param jobExists whether an earlier job has this name or ID
 * @throws WorkloadError ORDER
 */
export async function checkOrder(
  steps: readonly StepDependencies[],
  jobExists: (name: string) => Promise<boolean>
): Promise<void> {
  const names = steps.map(({ name }) => name)
  const duplicate = names.find((name, at) => names.indexOf(name) !== at)
  if (duplicate !== undefined) throw orderError(`two steps are named ${duplicate}: give each its own name`)
  const cycle = findCycle(steps.map((step) => ({ name: step.name, after: dependenciesOf(step, steps) })))
  if (cycle !== undefined)
    throw orderError(
      cycle.length === 2
        ? `the step ${cycle[0]} depends on itself`
        : `these steps form a dependency cycle: ${cycle.join(' → ')}`
    )
  checkMapInputs(steps)
  for (const step of steps)
    for (const other of new Set([...step.after, ...resultsReadBy(step)]))
      if (!names.includes(other) && !(await jobExists(other)))
        throw orderError(
          `the step ${step.name} needs ${other}, and there is neither a step nor a job of that name: the steps are ${names.join(', ')}`
        )
}

/** @throws WorkloadError ORDER */
function checkMapInputs(steps: readonly StepDependencies[]): void {
  for (const { name, after, map, job } of steps) {
    if (map === undefined) continue
    if (job.result === 'provider')
      throw orderError(
        `the results of the map ${name} are always downloaded to this machine: remove its \`result: provider\``
      )
    const unknownDependency = after.find((other) => !steps.some((step) => step.name === other))
    if (unknownDependency !== undefined)
      throw orderError(
        `the map ${name} runs after ${unknownDependency}, which is not a step: a map can only wait for steps`
      )
    const stepInputs = map.inputs.map(inputOfStep)
    const [first] = stepInputs
    if (stepInputs.some((input) => input?.step !== first?.step))
      throw orderError(
        `the map ${name} has inputs from several sources: use files from a single step, or no step's files at all`
      )
    if (first === undefined) continue
    if (stepInputs.some((input) => input?.file === ''))
      throw orderError(`the map ${name} needs a file pattern, like job:${first.step}/*.txt`)
    const source = steps.find((step) => step.name === first.step)
    if (source === undefined)
      throw orderError(
        `the map ${name} reads files from ${first.step}, which is not a step: name a step, or the files themselves`
      )
    if (source.job.result === 'provider')
      throw orderError(
        `the map ${name} reads files from ${first.step}, whose result stays on its provider: remove \`result: provider\` there`
      )
  }
}

function orderError(message: string): WorkloadError {
  return new WorkloadError('steps', 'ORDER', message)
}
