/** Services that programs describe over the API. */
import { join } from 'node:path'
import type * as z from 'zod'
import type { Config } from '../../../core/config/index.ts'
import type { Made } from '../../http/context.ts'
import type { RunServiceSchema } from '../../http/schema/run.ts'
import { jobParts } from '../run/job-file.ts'
import { withProject } from '../run/submission/packages.ts'
import type { ServeFlags } from './flags.ts'
import { knownModel } from './model.ts'
import { readService, type ServiceBody } from './submission.ts'

/** What `swarm serve` would make of it in `folder`. @throws UsageError */
export async function serviceDescribed(
  { folder, job = {}, model, ...more }: z.output<typeof RunServiceSchema>,
  config: Pick<Config, 'modelHub'>
): Promise<Made<ServiceBody>> {
  const { flags, command, env } = jobParts(job, join(folder, 'service'), (path) => path.join('.'), {})
  const asked: ServeFlags = {
    ...flags,
    ...more,
    env: Object.entries(env).map(([name, value]) => `${name}=${value}`)
  }
  const words = model === undefined ? command : [model, ...command]
  const read = readService(asked, words, process.env, await knownModel(words, config, process.env))
  const found = await withProject(read.job, read.dir)
  return { body: { ...read, job: found.job }, notes: found.notes }
}
