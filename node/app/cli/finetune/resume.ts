/**
 * `swarm finetune --resume JOB`: rebuilds the command of a stopped fine-tuning job, and rejects changes to its training
 * settings.
 */
import { existsSync, realpathSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as z from 'zod'
import { isNoGpu } from '../../../../protocol/fit/gpu-grammar.ts'
import { EndCause } from '../../../../protocol/messages/messages.ts'
import { digestOfFile } from '../../../core/disk/file-bytes.ts'
import { omitUndefined } from '../../../core/given.ts'
import { hubAddressText, parseHubAddress, parsePinned } from '../../../files/models/address.ts'
import type { EarlierSubmission } from '../../../jobs/job.ts'
import { adapterOutput } from '../../../workloads/fine-tuning/training-result.ts'
import { readSmallJson } from '../../../workloads/fine-tuning/unfinished.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { ensureNode } from '../../connection/background.ts'
import { findNode } from '../../connection/connect.ts'
import { callerOf, verifiedRecipe } from '../../connection/own-recipes.ts'
import { resolveJob } from '../../connection/resolve-job.ts'
import { MODEL_DATASET } from '../../engines/engine.ts'
import { plain } from '../../format/text.ts'
import { responseJson, type ApiClient } from '../../http/client.ts'
import { flagsAgain } from '../../submit/again.ts'
import type { JobOptions } from '../../submit/describe.ts'
import { earlierVariables } from '../../submit/earlier-variables.ts'
import { withFlags } from '../../submit/job-file.ts'
import { flagLabel } from '../../submit/job/needs.ts'
import { isFinetune } from '../../submit/job/recipe.ts'
import { warn } from '../../terminal/output.ts'
import type { ExampleSet } from '../../engines/training/examples.ts'
import { exportsOf, type FinetuneFlags, validationShare } from '../../engines/training/flags.ts'
import { LEARNING_RATE, FINETUNE_VARIABLES, RESUME_DATASET, type Trained } from '../../engines/training/request.ts'
import { datasetPath, exportArguments, findTrained } from './export-later.ts'

const CHECKPOINT = 'resume/checkpoint.pt'
/** Written by `tuning/output.py`. */
const SettingsSchema = z.object({
  job: z.string(),
  commit: z.hash('sha1').nullable(),
  training_file: z.string(),
  validation_file: z.string().nullable(),
  epochs: z.int(),
  batch_size: z.int(),
  learning_rate_multiplier: z.number(),
  max_tokens: z.int().nullable(),
  seed: z.int(),
  row_per_answer: z.boolean(),
  rank: z.int(),
  alpha: z.number(),
  validation_share: z.number().nullable(),
  base_bits: z.literal([4, 16]),
  activation_bits: z.enum(['8', 'full', 'auto']).nullable()
})
type Settings = z.infer<typeof SettingsSchema>
type Command = Pick<Invocation<FinetuneFlags>, 'flags' | 'args' | 'env'>

interface ResumeCommand extends Command {
  /**
   * Compares the converted example files with those of the earlier job.
   * @throws UsageError if they differ
   */
  checkExamples: (sets: readonly ExampleSet[]) => Promise<void>
}

/**
 * Returns the command that resumes the job, or that exports what it has `trained` if it has finished.
 * @throws UsageError, and the node's errors
 */
export async function prepareResume(
  invocation: Invocation<FinetuneFlags>
): Promise<Command & Partial<ResumeCommand> & { options?: JobOptions; trained?: Trained }> {
  const { flags, env, output } = invocation
  const client = await ensureNode(await findNode(flags, env), invocation)
  const job = await resolveJob(client, flags.resume, output.err)
  const view = await responseJson(client.jobs[':job'].$get({ param: { job } }))
  if (!isFinetune(view)) throw new UsageError(`${job} was not started with \`swarm finetune\`, so it cannot be resumed`)
  if (view.outcome === undefined) throw new UsageError(`${job} has not ended`, `follow it: swarm job wait ${job}`)
  const isFinished = view.outcome.cause === EndCause.succeeded
  if (!isFinished && view.typedCommand?.includes('--resume') === true)
    throw new UsageError(
      `${job} is an export, which has no checkpoint`,
      `export again: ${view.typedCommand.join(' ')} --export ${flags.export?.join() ?? 'FORMAT'}`
    )
  if (isFinished && flags.export === undefined)
    throw new UsageError(
      `${job} has finished, so there is nothing to resume`,
      `add --export merged or --export gguf to export it, or see its files: swarm job result ${job}`
    )
  const earlierJob = await verifiedRecipe(client, job)
  if (flagsAgain(earlierJob).hasLostWebhook && flags.notify === undefined)
    warn(output.err, `the webhook URL of ${job} is not stored; pass it again with --notify`)
  if (isFinished) {
    const history = await responseJson(client.jobs[':job'].story.$get({ param: { job } }))
    const args = exportArguments(earlierJob, history, invocation)
    return {
      args,
      env,
      flags: exportFlags(earlierJob, invocation),
      trained: await findTrained(client, view, earlierJob, Boolean(env['SWARM_ON']))
    }
  }
  const command = buildResumeCommand(earlierJob, await downloadedOutput(client, job), invocation, (text) =>
    warn(output.err, text)
  )
  const caller = callerOf(client, job, invocation, (extraFlags) => `swarm finetune --resume ${job} ${extraFlags}`)
  const { values, options, differences } = await earlierVariables(earlierJob, caller, FINETUNE_VARIABLES)
  for (const difference of differences) warn(output.err, plain(difference))
  const pairs = Object.entries(values).map(([name, value]) => `${name}=${value}`)
  return { ...command, flags: { ...command.flags, env: [...pairs, ...(flags.env ?? [])] }, options }
}

/**
 * Returns the job's output directory. Downloads the result again if it was deleted, overwritten by another job, or is
 * still on its provider.
 */
async function downloadedOutput(client: ApiClient, job: string): Promise<string | undefined> {
  const requestResult = async (json: { output?: string }) =>
    await responseJson(client.jobs[':job'].result.$post({ param: { job }, json }))
  const result = await requestResult({})
  const output = adapterOutput(result)
  if (readCheckpoint(job, output) !== undefined) return output
  const needsDownload = result.providers.some(
    ({ missing, sizeBytes, folder }) => !missing && sizeBytes > 0 && !existsSync(folder)
  )
  return needsDownload || output !== undefined
    ? adapterOutput(await requestResult({ output: result.output }))
    : undefined
}

/**
 * @param output the job's downloaded files, if it returned an adapter
 * @throws UsageError
 */
export function buildResumeCommand(
  earlierJob: EarlierSubmission,
  output: string | undefined,
  command: Command,
  onWarning?: (text: string) => void
): ResumeCommand {
  const { flags: userFlags, args, env } = command
  const { job } = earlierJob
  const pathOf = (name: string): string | undefined => datasetPath(earlierJob, name)
  const saved = readCheckpoint(job, output)
  if (saved === undefined) {
    const advice =
      pathOf(RESUME_DATASET) === undefined
        ? 'to start again, repeat its `swarm finetune` command'
        : 'resume the job that it continued, which `swarm job list` shows'
    throw new UsageError(
      `the result of ${job} has no checkpoint to resume from`,
      `\`swarm job result ${job}\` shows what it returned; ${advice}`
    )
  }
  const { checkpoint, settings } = saved

  const model = parseHubAddress(pathOf(MODEL_DATASET) ?? '')
  const revision = settings.commit ?? model.revision
  const address = hubAddressText({ ...model, revision })
  if (parsePinned(`${model.repository}@${revision}`) === undefined)
    onWarning?.(`${job} did not record its model's commit, so a later change to ${address} would go unnoticed`)
  const [givenAddress = address, file = pathOf('training') ?? ''] = args
  const share = settings.validation_share
  const validation = userFlags.validation ?? (share === null ? pathOf('validation') : percentOf(share))
  const training = trainingFlags(settings)
  const requestedModel = parseHubAddress(givenAddress)
  const isSameModel =
    requestedModel.repository === model.repository &&
    ['main', model.revision, settings.commit].includes(requestedModel.revision)
  const changes = [
    ...(isSameModel ? [] : [`the model was ${address}`]),
    ...changedValidation(settings, validation),
    ...(userFlags.rowPerAnswer === true && !settings.row_per_answer ? ['--row-per-answer was not set'] : []),
    ...(userFlags.chat === true && earlierJob.flags['chat'] !== true ? ['--chat was not set'] : []),
    ...changedFlags(training, userFlags)
  ]
  refuseChanges(job, changes)
  const flags = {
    ...jobFlags(earlierJob, command),
    ...omitUndefined({ ...training, validation }),
    rowPerAnswer: settings.row_per_answer,
    data: [`${RESUME_DATASET}=${checkpoint}`]
  }
  const checkExamples = async (sets: readonly ExampleSet[]): Promise<void> => {
    const changed: string[] = []
    for (const { name, label, path } of sets)
      if ((await digestOfFile(path)) !== settings[`${name}_file`])
        changed.push(`${label} differs from its ${name} examples`)
    refuseChanges(job, changed)
  }
  return { flags, args: [address, file], env, checkExamples }
}

function refuseChanges(job: string, changes: readonly string[]): void {
  if (changes.length > 0)
    throw new UsageError(
      `cannot resume ${job}: ${plain(changes.join('; '))}`,
      'use the same model, examples and training flags, or start a new fine-tuning without --resume'
    )
}

function readCheckpoint(
  job: string,
  output: string | undefined
): { checkpoint: string; settings: Settings } | undefined {
  if (output === undefined || !existsSync(join(output, CHECKPOINT))) return undefined
  const { data: settings } = SettingsSchema.safeParse(readSmallJson(join(output, 'resume/settings.json')))
  // A later job with the same --output may have overwritten these files.
  if (settings?.job !== job) return undefined
  const checkpoint = join(realpathSync(output), CHECKPOINT)
  // The checkpoint will be uploaded, so it must not be a symlink to another local file.
  return realpathSync(checkpoint) === checkpoint ? { checkpoint, settings } : undefined
}

/** Returns a learning rate that reproduces this multiplier exactly, since the training program rejects any other. */
function learningRateOf(multiplier: number): number {
  const rate = multiplier * LEARNING_RATE
  const rounded = Number(rate.toPrecision(15))
  return rounded / LEARNING_RATE === multiplier ? rounded : rate
}

function trainingFlags(settings: Settings): Record<string, string | undefined> {
  return {
    epochs: String(settings.epochs),
    batchSize: String(settings.batch_size),
    learningRate: String(learningRateOf(settings.learning_rate_multiplier)),
    maxTokens: settings.max_tokens?.toString(),
    rank: String(settings.rank),
    alpha: String(settings.alpha),
    seed: String(settings.seed),
    baseBits: String(settings.base_bits),
    activationBits: settings.activation_bits ?? undefined
  }
}

/** Shifts the decimal point as text, because multiplying by 100 would add rounding errors. */
function percentOf(share: number): string {
  const [digits, exponent] = share.toExponential().split('e')
  return `${Number(`${digits}e${Number(exponent) + 2}`)}%`
}

function changedValidation(settings: Settings, validation: string | undefined): string[] {
  const previous = settings.validation_share
  const current = validationShare(validation) ?? null
  if (previous !== null) return current === previous ? [] : [`--validation was ${percentOf(previous)}`]
  if (settings.validation_file === null) return validation === undefined ? [] : ['--validation was not set']
  return current === null ? [] : ['--validation was a file']
}

function changedFlags(previous: Record<string, string | undefined>, userFlags: FinetuneFlags): string[] {
  return Object.entries(previous).flatMap(([name, value]) => {
    const current = userFlags[name as keyof FinetuneFlags]
    const number = name === 'learningRate' ? learningRateOf(Number(current) / LEARNING_RATE) : Number(current)
    const isSame = current === undefined || current === 'auto' || current === value || number === Number(value)
    // A run that was not split across providers sent no activations, so any value is allowed.
    const isUnconstrained = name === 'activationBits' && value === undefined
    return isSame || isUnconstrained ? [] : [`${flagLabel(name)} was ${value ?? 'not set'}`]
  })
}

/**
 * Merges the earlier job's `swarm run` flags, such as `--only`, with those on the command line, which take precedence.
 */
function jobFlags(earlierJob: EarlierSubmission, { flags: userFlags }: Command): FinetuneFlags {
  const { after: _after, by: _by, ...previous } = flagsAgain(earlierJob).flags
  // Drop the path of Swarm's bundled requirements file, which an update may have moved.
  if (typeof previous.requirements === 'string' && dirname(previous.requirements) === previous.workingDir)
    delete previous.requirements
  // Redo the memory estimate if GPU use changes or the GGUF converter is added.
  const addsGguf = exportsOf(userFlags).includes('gguf') && !exportsOf(previous).includes('gguf')
  if (addsGguf || usesGpu(userFlags.gpus ?? previous.gpus) !== usesGpu(previous.gpus)) delete previous.memory
  return withFlags({ flags: previous, label: flagLabel }, userFlags).flags
}

/** An export keeps flags such as `--only` and `--forget`, but not the resources or the output of the training. */
function exportFlags(earlierJob: EarlierSubmission, command: Command): FinetuneFlags {
  const { memory: _memory, maxTime: _maxTime, output: _output, ...kept } = earlierJob.flags
  return { ...jobFlags({ ...earlierJob, flags: { ...kept, name: 'export', gpus: '0' } }, command), data: [] }
}

function usesGpu(gpus: FinetuneFlags['gpus']): boolean {
  return gpus !== undefined && !isNoGpu(gpus)
}
