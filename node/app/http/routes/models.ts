/** Routes that serve or fine-tune a model by name, and that quote the price beforehand. The dashboard may call them. */
import { join } from 'node:path'
import { Hono } from 'hono'
import type * as z from 'zod'
import { withCallerPython } from '../../../core/caller-env.ts'
import { cacheFolder } from '../../../core/disk/user-folders.ts'
import { omitUndefined } from '../../../core/given.ts'
import { isHubAddress } from '../../../files/models/address.ts'
import type { SwarmNode } from '../../../jobs/node.ts'
import { WorkloadError } from '../../../workloads/base/errors.ts'
import type { Probe } from '../../engines/training/placement.ts'
import { SubmitSchema } from '../../schema/jobs.ts'
import { FinetuneSchema, ServeModelSchema } from '../../schema/models.ts'
import { ServiceSubmitSchema } from '../../schema/services.ts'
import type { ApiContext } from '../context.ts'
import { exposureOf } from '../exposure.ts'
import { beginWorkload, submitJob } from '../left-out.ts'
import { quoteOf } from '../quote.ts'
import { accept, check } from '../validate.ts'
import { UploadParam } from './uploads.ts'

/** The timeout of a dry run, which normally ends once the bids have arrived. */
const PROBE_TIMEOUT_MS = 120_000

export function modelRoutes(context: ApiContext) {
  const { node, services, uploads } = context
  const serveBody = accept('json', ServeModelSchema)
  const upload = accept('param', UploadParam)
  const finetuneBody = accept('json', FinetuneSchema)
  return new Hono()
    .post('/run/model/quote', serveBody, async (c) => {
      const { service, warnings } = await buildServiceSubmission(context, c.req.valid('json'))
      const limits = { budgetMicro: service.budgetMicroPerHour }
      // A replica that reaches its time limit is replaced.
      const { maxTimeMs: _, maxTimeBy: __, ...quote } = await quoteOf(node, service.job, limits)
      return c.json({ ...quote, summary: service.name, warnings })
    })
    .post('/run/model', serveBody, async (c) => {
      const { service, notes, warnings } = await buildServiceSubmission(context, c.req.valid('json'))
      const job = { ...service.job, ...omitUndefined({ prices: c.req.valid('json').prices }) }
      return c.json({ ...(await beginWorkload(node, services, { ...service, job }, notes)), warnings }, 201)
    })
    .post('/uploads/:upload/finetune/quote', upload, finetuneBody, async (c) => {
      const folder = uploads.folder(c.req.valid('param').upload)
      using scratch = await scratchFolder()
      const { job, summary, warnings } = await buildTrainingJob(
        context,
        folder,
        c.req.valid('json'),
        scratch,
        c.req.raw.signal
      )
      const exposure = await trainingDataWarnings(node, job)
      return c.json({ ...(await quoteOf(node, job)), summary, warnings: [...exposure, ...warnings] })
    })
    .post('/uploads/:upload/finetune', upload, finetuneBody, async (c) => {
      const { upload: id } = c.req.valid('param')
      const input = c.req.valid('json')
      const { signal } = c.req.raw
      using scratch = await scratchFolder()
      const { job, notes, warnings } = await buildTrainingJob(context, uploads.folder(id), input, scratch, signal)
      const submitted = await submitJob(node, { ...job, prices: input.prices }, signal, notes)
      // `swarm finetune --resume` reads the examples again.
      await uploads.keep(id)
      return c.json({ ...submitted, warnings }, 201)
    })
}

async function buildServiceSubmission(
  { services, modelHub }: ApiContext,
  { model, prices: _, ...flags }: z.output<typeof ServeModelSchema>
) {
  const { describeModel } = await import('../../engines/service/named-model.ts')
  const { body, notes, warnings } = await describeModel(model, omitUndefined(flags), { modelHub }, withCallerPython())
  const service = check(ServiceSubmitSchema, body)
  // Refuse to update an existing service: that would drop the settings that this request has no fields for.
  if ((await services.list()).services.some(({ name }) => name === service.name))
    throw new WorkloadError(
      'service',
      'NAME_TAKEN',
      `a service ${service.name} already exists: stop it, or choose another name`
    )
  return { service, notes, warnings }
}

async function scratchFolder() {
  const { Scratch } = await import('../../engines/training/scratch.ts')
  return new Scratch(join(cacheFolder(process.env), 'swarm', 'finetune'))
}

async function buildTrainingJob(
  { node, modelHub }: ApiContext,
  folder: string,
  { model, file, prices: _, ...flags }: z.output<typeof FinetuneSchema>,
  scratch: Awaited<ReturnType<typeof scratchFolder>>,
  signal: AbortSignal
) {
  const { describeTraining } = await import('../../engines/training/describe.ts')
  const { withResultsAtHome } = await import('../../submit/requests.ts')
  const probe: Probe = async (input) => {
    const { job } = await submitJob(node, check(SubmitSchema, withResultsAtHome(input)), signal)
    return await node.wait(job, { signal: AbortSignal.any([signal, AbortSignal.timeout(PROBE_TIMEOUT_MS)]) })
  }
  const request = { address: model, file: join(folder, file), flags: omitUndefined(flags) }
  const { body, ...rest } = await describeTraining(
    request,
    { scratch, env: withCallerPython(), modelHub, signal },
    probe
  )
  return { ...rest, job: check(SubmitSchema, withResultsAtHome(body)) }
}

/** Warns if strangers' providers could receive the training examples. */
async function trainingDataWarnings(node: SwarmNode, job: z.output<typeof SubmitSchema>): Promise<string[]> {
  if (job.only !== undefined) return []
  const data = job.data.flatMap(({ path = '', convertedFrom = path }) =>
    isHubAddress(path) ? [] : { name: 'examples', path: convertedFrom }
  )
  const exposure = await exposureOf(node, [{ variables: [], data, inputs: [], from: '/' }])
  return exposure === undefined ? [] : [`${exposure}; to prevent that, allow only your own or your friends' machines`]
}
