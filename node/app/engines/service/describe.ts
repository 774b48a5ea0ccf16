/** Describes a service for every interface. */
import { join } from 'node:path'
import type * as z from 'zod'
import type { Config } from '../../../core/config/index.ts'
import type { RunServiceSchema } from '../../schema/run.ts'
import { jobParts } from '../../submit/job-file.ts'
import { originNotice } from '../origin.ts'
import type { ServeFlags } from '../flags.ts'
import { knownModel } from './model.ts'
import { readService, type ServiceBody } from './submission.ts'
import { commandWarnings, type Described, describeWorkload } from '../../submit/describe.ts'

/** Describes the requested service as `swarm serve` would in `folder`. @throws UsageError */
export async function requestedService(
  { folder, job = {}, model, ...more }: z.output<typeof RunServiceSchema>,
  config: Pick<Config, 'modelHub'>,
  own: NodeJS.ProcessEnv
): Promise<Described<ServiceBody>> {
  const { flags, command, env } = jobParts(job, join(folder, 'service'), (path) => path.join('.'), {})
  const asked: ServeFlags = {
    ...flags,
    ...more,
    env: Object.entries(env).map(([name, value]) => `${name}=${value}`)
  }
  const words = model === undefined ? command : [model, ...command]
  return await describeService(readService(asked, words, own, await knownModel(words, config, own, asked)), own)
}

/** Adds its project to a service. @param say is told where the engine comes from */
export async function describeService(
  typed: ServiceBody,
  env: NodeJS.ProcessEnv,
  say?: (text: string) => void
): Promise<Described<ServiceBody>> {
  const origin = originNotice(typed.job.requirements)
  if (origin !== undefined) say?.(origin)
  const { notes, ...described } = await describeWorkload(typed, env)
  // Clients print notes as things that were left out.
  if (origin !== undefined && say === undefined) notes.push(`an official build: ${origin}`)
  return { ...described, notes, warnings: commandWarnings(typed.job, typed.dir, typed.env, false) }
}
