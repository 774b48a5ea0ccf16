/** Describes a map: a job that runs once for each piece of its inputs. */
import { join, resolve } from 'node:path'
import { NO_RAY } from '../../../protocol/fit/versions.ts'
import { plainName } from '../../jobs/fields/kinds.ts'
import { programJob } from '../../jobs/job.ts'
import { describeJob, type JobRequest } from './describe.ts'
import { outputFolder } from './job/result-folder.ts'

/** @param plan the inputs, and how they are split, checked and paid for @throws UsageError */
export async function describeMap<Plan extends { inputs: string[] }>(request: JobRequest, plan: Plan) {
  const { fields, label, directory = '.' } = request
  const described = await describeJob({ ...request, fields: { ray: NO_RAY, ...fields } })
  const { reserveOutput: _, ...job } = described.body
  const { source, env, doneBy } = job
  const name = plainName.read?.(job.name) ?? 'map'
  const from = resolve(directory)
  // The default directory has no timestamp, so that rerunning a map resumes it.
  const output = outputFolder(fields.output ?? join('swarm-results', name), name, new Date(), label?.('output'), from)
  const folder = 'dir' in source ? source : { dir: '' }
  return { ...described, body: { ...plan, ...folder, name, job: programJob(job), env, doneBy, from, output } }
}
