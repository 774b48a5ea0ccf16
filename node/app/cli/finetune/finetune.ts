/** `swarm finetune`: trains a LoRA adapter in an ordinary job. */
import { dirname, join } from 'node:path'
import { cacheFolder } from '../../../core/disk/user-folders.ts'
import { omitUndefined } from '../../../core/given.ts'
import { isHubAddress } from '../../../files/models/address.ts'
import { gpuGb, type TrainingMemory } from '../../../workloads/fine-tuning/memory.ts'
import { adapterOutput } from '../../../workloads/fine-tuning/training-result.ts'
import { withTimeLimit } from '../../../workloads/fine-tuning/training.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { findNode } from '../../connection/connect.ts'
import { fetchModelMetadata } from '../../engines/service/model.ts'
import { createSteps } from '../../format/steps.ts'
import { plain, shellWord } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import { responseJson, type ApiClient } from '../../http/client.ts'
import { recipeText } from '../../submit/job/recipe.ts'
import type { Submission } from '../../submit/job/submission.ts'
import { INTERRUPT_EXIT_CODE, listenForInterrupt } from '../../terminal/interrupt.ts'
import { type Sink, warn } from '../../terminal/output.ts'
import { watchJob, type WatchOptions } from '../run/progress/watch.ts'
import { submitAndFollow } from '../run/run.ts'
import type { ExampleSet, ExamplesContext } from '../../engines/training/examples.ts'
import { exportLines, withExport } from './export.ts'
import type { FinetuneFlags } from '../../engines/training/flags.ts'
import { placeTraining } from '../../engines/training/placement.ts'
import { readExport, readTraining } from '../../engines/training/request.ts'
import { prepareResume } from './resume.ts'
import { Scratch } from '../../engines/training/scratch.ts'
import { shortPath } from '../../job-text/summary.ts'

const USAGE = 'swarm finetune hf:OWNER/MODEL examples.jsonl'
/** The interval between progress lines when stderr is not a terminal. */
const PROGRESS_LINE_MS = 10_000

/** @throws UsageError, CliError, and the node's errors */
export async function finetune(invocation: Invocation<FinetuneFlags>): Promise<number> {
  const { output, env } = invocation
  const [modelArgument] = invocation.args
  if (modelArgument !== undefined && !isHubAddress(modelArgument))
    throw new UsageError(`'${plain(modelArgument)}' is not the address of a model`, USAGE)
  const resumedRun = invocation.flags.resume === undefined ? undefined : await prepareResume(invocation)
  const { flags: userFlags, args } = resumedRun ?? invocation
  const trained = resumedRun?.trained
  const [address, file] = args
  if (address === undefined || file === undefined)
    throw new UsageError(`missing required argument '${address === undefined ? 'model' : 'examples'}'`, USAGE)
  const { config } = await findNode(userFlags, env)
  const model = await fetchModelMetadata([address], config, env)
  using scratch = new Scratch(join(cacheFolder(env), 'swarm', 'finetune'))
  const err = userFlags.quiet === true ? undefined : output.err
  const training = await withProgress(err, async (progress) => {
    const context = { ...progress, scratch, env, modelHub: config.modelHub }
    const prepared = await (trained === undefined
      ? readTraining(address, file, userFlags, context, model)
      : readExport(trained, address, file, userFlags, context, model))
    await resumedRun?.checkExamples?.(prepared.sets)
    return await withExport(prepared, { ...progress, typed: userFlags, model, config, env })
  })
  if (training === undefined) {
    output.err.line('interrupted before the job was submitted; nothing was started')
    return INTERRUPT_EXIT_CODE
  }
  const { flags, variables, memory, isServable, warnings, sets } = training
  for (const { label, findings } of sets)
    err?.line(`read ${count(findings.examples, 'example')} from ${plain(label)} (${[...findings.layouts].join(', ')})`)
  for (const warning of warnings) warn(output.err, warning)
  const converted = sets.filter(({ source, path }) => source !== path)
  return await submitAndFollow(
    { ...invocation, flags, args: ['python', trained === undefined ? 'finetune.py' : 'export_adapter.py'] },
    {
      ...resumedRun?.options,
      variables,
      hasOwnVariables: true,
      hasOwnProgram: true,
      // `chat` is always stored: a later export tells by it that the job has recorded the format of its examples.
      ownFlags: omitUndefined({ export: userFlags.export, columns: userFlags.columns, chat: userFlags.chat === true }),
      convertedFrom: Object.fromEntries(converted.map(({ name, source }) => [name, source])),
      onSubmitted: async () => scratch.remove(),
      typedCommand: ['swarm', 'finetune', ...(trained === undefined ? [address, file] : ['--resume', trained.job])],
      revise: async (submission, { client, note, left }) => {
        const job = withTimeLimit(submission)
        if (memory === undefined || job.needs.gpus === undefined) return job
        const sizedJob = await placeTraining(job, memory, async (request) => await dryRun(client, request, left))
        note(memoryLine(memory, sizedJob))
        return sizedJob
      },
      follow: async (options) => await followTraining(options, isServable ? address : undefined, userFlags, sets)
    }
  )
}

/**
 * Resolves with undefined after Ctrl+C.
 * @param err where progress is shown, or undefined to hide it
 */
async function withProgress<T>(
  err: Sink | undefined,
  work: (progress: Pick<ExamplesContext, 'signal' | 'onProgress'>) => Promise<T>
): Promise<T | undefined> {
  using interrupt = listenForInterrupt()
  const { signal } = interrupt
  const steps = err && createSteps(err, Date.now())
  let printedAt = Date.now()
  const onProgress = (text: string): void => {
    steps?.now(text)
    if (err?.isTerminal !== false || Date.now() - printedAt < PROGRESS_LINE_MS) return
    printedAt = Date.now()
    err.line(text)
  }
  try {
    const result = await work({ signal, onProgress })
    return signal.aborted ? undefined : result
  } catch (error) {
    if (signal.aborted) return undefined
    throw error
  } finally {
    steps?.close()
  }
}

async function dryRun(client: ApiClient, request: Submission, signal: AbortSignal) {
  const { job } = await responseJson(client.jobs.$post({ json: request }, { init: { signal } }))
  return await responseJson(
    client.jobs[':job'].wait.$get({ param: { job }, query: { until: 'ended' } }, { init: { signal } })
  )
}

function memoryLine({ gpuMib }: TrainingMemory, { env }: Submission): string {
  const bits = env['BASE_BITS'] ?? 'auto'
  const choice = bits === 'auto' ? 'using 4 bits unless 16 fit on one GPU' : `using ${bits} bits`
  return `estimated GPU memory: ${gpuGb(gpuMib[16])} GB with 16-bit weights, ${gpuGb(gpuMib[4])} GB with 4-bit weights; ${choice}`
}

/**
 * Watches the job, then prints how to serve or load the result.
 * @param address the base model, or undefined if it cannot be served
 */
async function followTraining(
  options: WatchOptions,
  address: string | undefined,
  userFlags: FinetuneFlags,
  sets: readonly ExampleSet[]
): Promise<number> {
  const { only, forget } = userFlags
  const { client, job, needs, output } = options
  const exitCode = await watchJob(options)
  if (exitCode !== ExitCode.ok) return exitCode
  const folder = adapterOutput(await responseJson(client.jobs[':job'].result.$post({ param: { job }, json: {} })))
  if (folder === undefined) return exitCode
  // The job's own summary omits these examples, because they were skipped on this machine before the upload.
  for (const { name, findings } of sets)
    if (findings.skipped > 0) output.err.line(`${name} examples: ${findings.skipped} more skipped before the job`)
  const adapter = `${shortPath(folder)}/adapter`
  // An adapter can leak its training examples, so suggest serving it with the same privacy flags.
  const flags = { adapter, ...omitUndefined({ gpus: needs?.gpus && '1', only, forget }) }
  if (address !== undefined) output.err.line(`→ serve it: swarm serve ${shellWord(address)} ${recipeText({ flags })}`)
  for (const line of exportLines(userFlags, dirname(adapter))) output.err.line(line)
  return exitCode
}
