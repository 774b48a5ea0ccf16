/** How the steps of a submission hang together, with errors that say what is wrong. */
import { findCycle } from '../../../protocol/steps/order.ts'
import { jobInAddress } from '../../files/data/address.ts'
import { WorkloadError } from '../base/errors.ts'
import { findSources, type Source } from '../maps/inputs/sources.ts'
import type { StepSubmission } from './setup.ts'

type Ordered = Pick<StepSubmission, 'name' | 'after' | 'job' | 'map'>

/** The step that has a file, and the file's name there. Undefined for all other inputs. */
export function inputOfStep(word: string): { step: string; file: string } | undefined {
  const [, step = '', file = ''] = /^([^/]*)\/*(.*)$/.exec(jobInAddress(word) ?? '') ?? []
  return jobInAddress(word) === undefined ? undefined : { step, file }
}

/** The step whose result the pieces of a map come from. */
export function stepOfInputs({ map }: Pick<StepSubmission, 'map'>): string | undefined {
  return inputOfStep(map?.inputs[0] ?? '')?.step
}

/** The inputs of a map, as far as they are there before the steps begin. @throws EntryError INPUT */
export async function sourcesOf(
  { map }: Pick<StepSubmission, 'map'>,
  results: readonly string[],
  warn: (warning: string) => void
): Promise<Source[]> {
  if (map === undefined || stepOfInputs({ map }) !== undefined) return []
  return await findSources(map.inputs, { ...map, results, warn })
}

/** The names of steps or jobs whose results a step reads. */
export function readBy({ job, map }: Pick<StepSubmission, 'job' | 'map'>): string[] {
  const asData = (job.data ?? []).flatMap(({ path = '' }) => jobInAddress(path) ?? [])
  const asInputs = stepOfInputs({ map })
  return asInputs === undefined ? asData : [...asData, asInputs]
}

/** All other steps that have to end before. */
export function stepsBefore(step: Ordered, all: ReadonlyArray<Pick<Ordered, 'name'>>): string[] {
  const names = new Set(all.map(({ name }) => name))
  return [...new Set([...step.after, ...readBy(step)])].filter((name) => names.has(name))
}

/** Whether the result of a step comes to the user, and not only to later steps. */
export function isWanted({ name, job }: Ordered, all: readonly Ordered[]): boolean {
  return job.result === undefined ? !all.some((other) => readBy(other).includes(name)) : job.result !== 'provider'
}

/** Whether the result of a step has to be on this machine for later ones: maps have theirs here, and read others here. */
export function isNeededHere({ name, map }: Ordered, all: readonly Ordered[]): boolean {
  return map !== undefined || all.some((other) => other.map !== undefined && readBy(other).includes(name))
}

/**
 * @param jobNamed whether there is an earlier job with this name or id
 * @throws EntryError ORDER
 */
export async function checkOrder(
  steps: readonly Ordered[],
  jobNamed: (name: string) => Promise<boolean>
): Promise<void> {
  const names = steps.map(({ name }) => name)
  const twice = names.find((name, at) => names.indexOf(name) !== at)
  if (twice !== undefined) throw wrong(`two steps are named ${twice}: give each its own name`)
  const circle = findCycle(steps.map((step) => ({ name: step.name, after: stepsBefore(step, steps) })))
  if (circle !== undefined)
    throw wrong(
      circle.length === 2
        ? `the step ${circle[0]} depends on itself`
        : `these steps form a dependency cycle: ${circle.join(' → ')}`
    )
  checkMapInputs(steps)
  for (const step of steps)
    for (const other of new Set([...step.after, ...readBy(step)]))
      if (!names.includes(other) && !(await jobNamed(other)))
        throw wrong(
          `the step ${step.name} needs ${other}, and there is neither a step nor a job of that name: the steps are ${names.join(', ')}`
        )
}

/** @throws EntryError ORDER */
function checkMapInputs(steps: readonly Ordered[]): void {
  for (const { name, after, map, job } of steps) {
    if (map === undefined) continue
    if (job.result === 'provider')
      throw wrong(
        `the results of the map ${name} are always downloaded to this machine: remove its \`result: provider\``
      )
    const unknown = after.find((other) => !steps.some((step) => step.name === other))
    if (unknown !== undefined)
      throw wrong(`the map ${name} runs after ${unknown}, which is not a step: a map can only wait for steps`)
    const from = map.inputs.map(inputOfStep)
    const [first] = from
    if (from.some((input) => input?.step !== first?.step))
      throw wrong(
        `the map ${name} has inputs from several sources: use files from a single step, or no step's files at all`
      )
    if (first === undefined) continue
    if (from.some((input) => input?.file === ''))
      throw wrong(`the map ${name} needs a file pattern, like job:${first.step}/*.txt`)
    const source = steps.find((step) => step.name === first.step)
    if (source === undefined)
      throw wrong(
        `the map ${name} reads files from ${first.step}, which is not a step: name a step, or the files themselves`
      )
    if (source.job.result === 'provider')
      throw wrong(
        `the map ${name} reads files from ${first.step}, whose result stays on its provider: remove \`result: provider\` there`
      )
  }
}

function wrong(message: string): WorkloadError {
  return new WorkloadError('steps', 'ORDER', message)
}
