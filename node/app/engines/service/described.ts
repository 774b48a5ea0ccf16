/** Services that programs describe over the API. */
import { join } from 'node:path'
import type * as z from 'zod'
import type { Config } from '../../../core/config/index.ts'
import type { Made } from '../../http/context.ts'
import type { RunServiceSchema } from '../../http/schema/run.ts'
import { jobParts } from '../../submit/job-file.ts'
import { withProject } from '../../submit/job/packages.ts'
import { withEngineOrigin } from '../origin.ts'
import type { ServeFlags } from '../flags.ts'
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
  const typed = readService(asked, words, process.env, await knownModel(words, config, process.env))
  const said: string[] = []
  const read = await withEngineOrigin(typed, process.env, (text) => said.push(text))
  // Clients print notes as things that were left out.
  const notes = read === typed && said.length > 0 ? [`an official build: ${said.join('; ')}`] : []
  const found = await withProject(read.job, read.dir)
  return { body: { ...read, job: found.job }, notes: [...found.notes, ...notes] }
}
