/** Builds the request for a map: a job that runs once for each piece of its inputs. */
import { join, resolve } from 'node:path'
import { NO_RAY } from '../../../protocol/fit/versions.ts'
import { MAX_COST, plainName } from '../../jobs/fields/kinds.ts'
import { withoutSingleJobFields } from '../../jobs/job.ts'
import { workloadName } from './job/source.ts'
import { describeJob, type JobRequest } from './describe.ts'
import { outputFolder } from './job/result-folder.ts'
import { withBudgetUnit, refuseRange } from './job/needs.ts'
import { readAs } from './job/values.ts'
import { UsageError } from '../command/errors.ts'
import { writtenUnit } from '../../jobs/fields/limit-unit.ts'

interface MapFields {
  inputs: string[]
  maxCost?: string | number | undefined
  /** In credits. */
  maxCostMicro?: number | undefined
}

/**
 * @param plan the inputs, and how they are split, checked and paid for
 * @throws UsageError
 */
export async function describeMap<Plan extends MapFields>(request: JobRequest, { maxCost: mapMaxCost, ...plan }: Plan) {
  // Even if it is set on the job, the cost limit applies to the whole map, not to each worker.
  const { maxCost: jobMaxCost, ...fields } = request.fields
  refuseRange(fields, 'remove it: a map already uses several providers')
  const maxCost = mapMaxCost ?? jobMaxCost
  if (maxCost !== undefined && plan.maxCostMicro !== undefined)
    throw new UsageError('give maxCost or maxCostMicro, not both')
  const maxCostMicro: number | undefined =
    maxCost === undefined ? plan.maxCostMicro : readAs(MAX_COST, '--max-cost', maxCost)
  const unit = maxCostMicro === undefined ? undefined : writtenUnit(maxCost ?? '')
  const { label, directory = '.' } = request
  const from = resolve(directory)
  const map = { inputs: plan.inputs, from }
  const described = await describeJob({ ...request, map, naming: workloadName, fields: { ray: NO_RAY, ...fields } })
  const { reserveOutput: _, ...job } = withBudgetUnit(described.body, unit, '--max-cost')
  const { source, env, doneBy } = job
  const name = plainName.read?.(job.name) ?? 'map'
  // The default directory has no timestamp, so that rerunning a map resumes it.
  const output = outputFolder(fields.output ?? join('swarm-results', name), name, new Date(), label?.('output'), from)
  const folder = 'dir' in source ? source : { dir: '' }
  return {
    ...described,
    body: { ...plan, ...folder, maxCostMicro, name, job: withoutSingleJobFields(job), env, doneBy, from, output }
  }
}
