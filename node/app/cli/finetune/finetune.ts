/** `swarm finetune`: trains a LoRA adapter in an ordinary job. */
import { relative } from 'node:path'
import { given } from '../../../core/given.ts'
import { isHubAddress } from '../../../files/models/address.ts'
import { gpuGb, type TrainingMemory } from '../../../workloads/fine-tuning/memory.ts'
import { adapterOutput } from '../../../workloads/fine-tuning/training-result.ts'
import { withTimeLimit } from '../../../workloads/fine-tuning/training.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { findNode } from '../../connection/connect.ts'
import { postJob } from '../../connection/post-job.ts'
import { knownModel } from '../../engines/service/model.ts'
import { plain, shellWord } from '../../format/text.ts'
import { answer, type ApiClient } from '../../http/client.ts'
import { recipeText } from '../../submit/job/recipe.ts'
import type { Submission } from '../../submit/job/submission.ts'
import { warn } from '../../terminal/output.ts'
import { watchJob, type WatchOptions } from '../run/progress/watch.ts'
import { submitAndFollow } from '../run/run.ts'
import type { FinetuneFlags } from './flags.ts'
import { place } from './placement.ts'
import { readTraining } from './request.ts'
import { resumed } from './resume.ts'

const USAGE = 'swarm finetune hf:OWNER/MODEL examples.jsonl'

/** @throws UsageError, CliError, and the node's errors */
export async function finetune(invocation: Invocation<FinetuneFlags>): Promise<number> {
  const { output, env } = invocation
  const [named] = invocation.args
  if (named !== undefined && !isHubAddress(named))
    throw new UsageError(`'${plain(named)}' is not the address of a model`, USAGE)
  const continued = invocation.flags.resume === undefined ? undefined : await resumed(invocation)
  const { flags: typed, args } = continued ?? invocation
  const [address, file] = args
  if (address === undefined || file === undefined)
    throw new UsageError(`missing required argument '${address === undefined ? 'model' : 'examples'}'`, USAGE)
  const model = await knownModel([address], (await findNode(typed, env)).config, env)
  const { flags, variables, memory, isServable, warnings } = await readTraining(address, file, typed, model)
  for (const warning of warnings) warn(output.err, warning)
  return await submitAndFollow(
    { ...invocation, flags, args: ['python', 'finetune.py'] },
    {
      ...continued?.options,
      variables,
      hasOwnVariables: true,
      ownFlags: given({ export: typed.export }),
      typedCommand: ['swarm', 'finetune', address, file],
      revise: async (described, { client, note, left }) => {
        const job = withTimeLimit(described)
        if (memory === undefined || job.needs.gpus === undefined) return job
        const placed = await place(job, memory, async (asked) => await dryRun(client, asked, left))
        note(memoryLine(memory, placed))
        return placed
      },
      follow: isServable ? async (options) => await follow(options, address, typed) : watchJob
    }
  )
}

async function dryRun(client: ApiClient, asked: Submission, signal: AbortSignal) {
  const { job } = await postJob(client, asked, signal)
  return await answer(
    client.jobs[':job'].wait.$get({ param: { job }, query: { until: 'ended' } }, { init: { signal } })
  )
}

function memoryLine({ gpuMib }: TrainingMemory, { env }: Submission): string {
  const bits = env['BASE_BITS'] ?? 'auto'
  const choice = bits === 'auto' ? 'using 4 bits unless 16 fit on one GPU' : `using ${bits} bits`
  return `estimated GPU memory: ${gpuGb(gpuMib[16])} GB with 16-bit weights, ${gpuGb(gpuMib[4])} GB with 4-bit weights; ${choice}`
}

async function follow(options: WatchOptions, address: string, { only, forget }: FinetuneFlags): Promise<number> {
  const { client, job, needs, output } = options
  const exitCode = await watchJob(options)
  if (exitCode !== ExitCode.ok) return exitCode
  const folder = adapterOutput(await answer(client.jobs[':job'].result.$post({ param: { job }, json: {} })))
  if (folder === undefined) return exitCode
  const near = relative('.', folder)
  const adapter = `${near.startsWith('..') ? folder : near}/adapter`
  // An adapter can reveal its examples, so it is served as privately as it was trained.
  const flags = { adapter, ...given({ gpus: needs?.gpus && '1', only, forget }) }
  output.err.line(`→ serve it: swarm serve ${shellWord(address)} ${recipeText({ flags })}`)
  return exitCode
}
