/** Builds the request that starts a service. Shared by the CLI and the API. */
import { join } from 'node:path'
import type * as z from 'zod'
import type { Config } from '../../../core/config/index.ts'
import type { RunServiceSchema } from '../../schema/run.ts'
import { jobParts } from '../../submit/job-file.ts'
import { checkNamedFiles } from '../../submit/shell/find.ts'
import { originNotice } from '../origin.ts'
import type { ServeFlags } from '../flags.ts'
import { fetchModelMetadata } from './model.ts'
import { readService, type ServiceBody } from './submission.ts'
import { commandWarnings, type Described, describeWorkload } from '../../submit/describe.ts'

/**
 * Builds the service from an API request, as `swarm serve` would when run in `folder`.
 * @throws UsageError
 */
export async function requestedService(
  { folder, job = {}, model, ...otherFields }: z.output<typeof RunServiceSchema>,
  config: Pick<Config, 'modelHub' | 'strict'>,
  processEnv: NodeJS.ProcessEnv
): Promise<Described<ServiceBody>> {
  const { flags, command, env } = jobParts(job, join(folder, 'service'), (path) => path.join('.'), {})
  const serveFlags: ServeFlags = {
    ...flags,
    ...otherFields,
    env: Object.entries(env).map(([name, value]) => `${name}=${value}`)
  }
  const args = model === undefined ? command : [model, ...command]
  const known = await fetchModelMetadata(args, config, processEnv, serveFlags)
  return await checkNamedFiles(
    processEnv,
    config,
    async (amend) =>
      await describeService(readService(serveFlags, args, processEnv, known, undefined, amend), processEnv)
  )
}

/**
 * Adds the Python project's details to a service.
 * @param onNotice receives the notice about a third-party engine build
 */
export async function describeService(
  service: ServiceBody,
  env: NodeJS.ProcessEnv,
  onNotice?: (text: string) => void
): Promise<Described<ServiceBody>> {
  const origin = originNotice(service.job.requirements)
  if (origin !== undefined) onNotice?.(origin)
  const { notes, ...described } = await describeWorkload(service, env)
  // Clients print each note as "left out NOTE", so it is phrased to fit.
  if (origin !== undefined && onNotice === undefined) notes.push(`an official build: ${origin}`)
  return { ...described, notes, warnings: commandWarnings(service.job, service.dir, service.env) }
}
