/** Validates a model, examples and flags, and builds the fine-tuning job from them. */
import { join } from 'node:path'
import { isNoGpu } from '../../../../protocol/fit/gpu-grammar.ts'
import { NO_RAY } from '../../../../protocol/fit/versions.ts'
import { omitUndefined } from '../../../core/given.ts'
import { parseHubAddress } from '../../../files/models/address.ts'
import { chatTemplateOf } from '../../../files/models/chat-template.ts'
import { type KnownModel, modelConfigIn } from '../../../files/models/known-model.ts'
import type { Kind } from '../../../jobs/fields/kinds.ts'
import type { ColumnMap } from '../../../workloads/fine-tuning/data/columns.ts'
import { COLUMN_NAMES } from '../../../workloads/fine-tuning/data/layouts.ts'
import { gpuGb, type TrainingMemory, trainingMemory } from '../../../workloads/fine-tuning/memory.ts'
import { TEXT_ONLY_MODEL_TYPES, FULLY_LOADED_MODEL_TYPES, shapeOf } from '../../../workloads/fine-tuning/model-shape.ts'
import { TRAINING_PROGRAM_DIR } from '../../../workloads/fine-tuning/training.ts'
import { UsageError } from '../../command/errors.ts'
import { MODEL_DATASET } from '../engine.ts'
import { plain } from '../../format/text.ts'
import { flagLabel } from '../../submit/job/needs.ts'
import type { RunFlags } from '../../submit/job/submission.ts'
import { gpus, readAs } from '../../submit/job/values.ts'
import { type ExampleSet, type ExamplesContext, readExamples } from './examples.ts'
import { exportsOf, type FinetuneFlags, TRAINING_FIELDS, validationShare } from './flags.ts'

/** The default learning rate. The training program receives the actual rate as a multiple of this. */
export const LEARNING_RATE = 2e-4
/** The variables that `swarm finetune` sets for its program. */
export const FINETUNE_VARIABLES = [
  'BASE_DATA',
  'BASE_MODEL',
  'BASE_COMMIT',
  'BASE_BITS',
  'ACTIVATION_BITS',
  'GPU_MIB_FOR_16_BITS',
  'N_EPOCHS',
  'BATCH_SIZE',
  'LEARNING_RATE_MULTIPLIER',
  'MAX_TOKENS',
  'LORA_RANK',
  'LORA_ALPHA',
  'VALIDATION_SHARE',
  'ROW_PER_ANSWER',
  'PLAIN_PROMPTS',
  'EXPORT',
  'SEED',
  'MAX_TIME_SECONDS'
]
const MAX_LEARNING_RATE = 0.2
const UNKNOWN_MODEL_MIB = 4096
/** An export holds the adapter, and only a block of the model's weights at a time. */
const EXPORT_MIB = 2048
export const RESUME_DATASET = 'resume'

/** What a finished job has trained. */
export interface Trained {
  job: string
  /** The adapter's directory, or the address of the result that contains it. */
  adapter: string
  /** Undefined for a job of Swarm 0.6.0 or older, which did not record it. */
  hasPlainPrompts: boolean | undefined
}

export interface Training {
  flags: RunFlags
  variables: Record<string, string>
  memory: TrainingMemory | undefined
  isServable: boolean
  warnings: string[]
  sets: ExampleSet[]
}

/**
 * @param model the model's metadata, if the hub responded
 * @throws UsageError
 */
export async function readTraining(
  address: string,
  file: string,
  userFlags: FinetuneFlags,
  context: ExamplesContext,
  model?: KnownModel
): Promise<Training> {
  const variables = variablesOf(address, userFlags, model)
  if (model !== undefined) refuseUntrainable(model)
  const gpu = userFlags.gpus === undefined || isNoGpu(userFlags.gpus) ? undefined : gpus('--gpus', userFlags.gpus)
  if (gpu !== undefined && gpu.count > 1)
    throw new UsageError(
      'fine-tuning uses one GPU per provider',
      'use --gpus 1, which splits a large model across providers'
    )
  const sets = await readSets(file, userFlags, context, model)
  if (hasOnlyPlainPrompts(sets)) variables['PLAIN_PROMPTS'] = '1'
  const longestBytes = Math.max(...sets.map(({ findings }) => findings.longestBytes))
  const memory = model && trainingMemory(model, longestBytes, variables)
  const ramMib = gpu === undefined ? memory?.cpuMib[userFlags.baseBits === '4' ? 4 : 16] : memory?.hostMib
  const flags = {
    ...programFlags(address, userFlags, ramMib ?? UNKNOWN_MODEL_MIB, sets),
    // If its provider is lost, the job restarts elsewhere and resumes from its checkpoint.
    minNodes: 1
  }
  const isServable = (model && shapeOf(model))?.modelType !== 'mllama'
  const template = model && chatTemplateOf(model)
  const warnings = [
    ...sets.flatMap(({ label, findings }) =>
      [...findings.warnings, ...findings.plainPromptWarnings(template, 'train with --chat')].map((warning) =>
        plain(`${label}: ${warning}`)
      )
    ),
    ...warningsOf(userFlags, gpu, memory)
  ]
  if (userFlags.chat === true && sets.some(({ findings }) => findings.layouts.has('plain text')))
    warnings.push('--chat does not apply to plain text, which has no prompt')
  if (!isServable)
    warnings.push('vLLM does not support this architecture, so `swarm serve` cannot serve it; PEFT loads the adapter')
  return { flags, variables, memory, isServable, warnings, sets }
}

/**
 * Builds the job that exports a finished adapter. The examples are not sent, and are read only if their format matters
 * and was not recorded.
 * @throws UsageError
 */
export async function readExport(
  { job, adapter, hasPlainPrompts }: Trained,
  ...[address, file, userFlags, context, model]: Parameters<typeof readTraining>
): Promise<Training> {
  const readFormat = async (): Promise<boolean> => {
    const template = model && chatTemplateOf(model)
    if (template === '') return false
    try {
      return hasOnlyPlainPrompts([
        await readExamples('training', file, { columns: columnsOf(userFlags), template }, context)
      ])
    } catch (cause) {
      if (!(cause instanceof UsageError)) throw cause
      throw new UsageError(
        `only the examples of ${job} show whether it was trained as a chat: ${cause.message}`,
        `give them, or one in the same layout: swarm finetune ${address} FILE --resume ${job} --export ${exportsOf(userFlags).join()}`,
        { cause }
      )
    }
  }
  const variables = variablesOf(address, userFlags, model)
  if (hasPlainPrompts ?? (await readFormat())) variables['PLAIN_PROMPTS'] = '1'
  const flags = programFlags(address, userFlags, EXPORT_MIB, [{ name: RESUME_DATASET, path: adapter }])
  return { flags, variables, memory: undefined, isServable: false, warnings: [], sets: [] }
}

function programFlags(
  address: string,
  userFlags: FinetuneFlags,
  ramMib: number,
  sets: ReadonlyArray<{ name: string; path: string }>
): RunFlags {
  return {
    name: 'finetune',
    memory: `${ramMib}MiB`,
    requirements: join(TRAINING_PROGRAM_DIR, 'requirements.txt'),
    ...userFlags,
    data: [
      `${MODEL_DATASET}=${address}`,
      ...sets.map(({ name, path }) => `${name}=${path}`),
      ...(userFlags.data ?? [])
    ],
    workingDir: TRAINING_PROGRAM_DIR,
    ray: NO_RAY
  }
}

function variablesOf(address: string, userFlags: FinetuneFlags, model?: KnownModel): Record<string, string> {
  return {
    BASE_DATA: MODEL_DATASET,
    BASE_MODEL: parseHubAddress(address).repository,
    ...omitUndefined({ BASE_COMMIT: model?.commit }),
    ...hyperparameters(userFlags)
  }
}

/** If so, an export must not apply the model's chat template. */
function hasOnlyPlainPrompts(sets: readonly ExampleSet[]): boolean {
  return sets.some(({ name, findings }) => name === 'training' && findings.plainPrompts === findings.examples)
}

function warningsOf(
  userFlags: FinetuneFlags,
  gpu: ReturnType<typeof gpus> | undefined,
  memory?: TrainingMemory
): string[] {
  if (memory === undefined)
    return ["the model's size is unknown, so it is not split; set --gpus and --memory to fit it"]
  if (userFlags.gpus === undefined) return ['training on CPUs is slow; add --gpus 1 for a GPU']
  const neededGb = gpuGb(memory.gpuMib[userFlags.baseBits === '16' ? 16 : 4])
  const requestedGb = gpu?.minMemoryGb || gpu?.maxMemoryGb || Infinity
  return requestedGb < neededGb
    ? [`training needs about ${neededGb} GB, more than --gpus ${userFlags.gpus}; --gpus 1 finds enough memory`]
    : []
}

function hyperparameters(flags: FinetuneFlags): Record<string, string> {
  const read = (name: keyof typeof TRAINING_FIELDS): string | undefined =>
    flags[name] === undefined
      ? undefined
      : String(readAs(TRAINING_FIELDS[name].kind as Kind<unknown, unknown>, flagLabel(name), flags[name]))
  const rate = Number(read('learningRate') ?? LEARNING_RATE)
  if (!(rate > 0 && rate <= MAX_LEARNING_RATE))
    throw new UsageError(
      `--learning-rate: '${flags.learningRate}' is not accepted; use a number above 0 and up to ${MAX_LEARNING_RATE}, like 2e-4`
    )
  if (Number(read('alpha')) === 0)
    throw new UsageError(`--alpha: '${flags.alpha}' is not accepted; use a number above 0, like 32`)
  return omitUndefined({
    N_EPOCHS: read('epochs'),
    BATCH_SIZE: read('batchSize'),
    LEARNING_RATE_MULTIPLIER: String(rate / LEARNING_RATE),
    MAX_TOKENS: read('maxTokens'),
    LORA_RANK: read('rank'),
    LORA_ALPHA: read('alpha'),
    VALIDATION_SHARE: validationShare(flags.validation)?.toString(),
    ROW_PER_ANSWER: flags.rowPerAnswer === true ? '1' : undefined,
    EXPORT: exportsOf(flags).join() || undefined,
    SEED: read('seed'),
    BASE_BITS: read('baseBits'),
    ACTIVATION_BITS: read('activationBits')
  })
}

function refuseUntrainable(model: KnownModel): void {
  const { repository, files } = model
  const hint = 'train the original model; `swarm serve --adapter` also takes the result with a quantized version'
  if (shapeOf(model)?.isQuantized === true || files.some(({ path }) => /\.gguf$/i.test(path)))
    throw new UsageError(`${repository} has quantized or GGUF weights, which cannot be fine-tuned`, hint)
  if (!files.some(({ path }) => path === 'config.json'))
    throw new UsageError(`${repository} has no config.json, so transformers cannot load it`)
  const { architectures, model_type } = modelConfigIn(model, 'config.json')
  const name = Array.isArray(architectures) ? architectures.join() : 'ForCausalLM'
  if (
    !/ForCausalLM|LMHeadModel/.test(name) &&
    ![...FULLY_LOADED_MODEL_TYPES, ...TEXT_ONLY_MODEL_TYPES].includes(String(model_type))
  )
    throw new UsageError(
      `${repository} is a ${plain(name)}, not a causal language model`,
      'train it with your own script and `swarm run`'
    )
}

async function readSets(
  file: string,
  userFlags: FinetuneFlags,
  context: ExamplesContext,
  model?: KnownModel
): Promise<ExampleSet[]> {
  const rules = { columns: columnsOf(userFlags), template: model && chatTemplateOf(model), chat: userFlags.chat }
  if (rules.chat === true && rules.template === '')
    throw new UsageError('--chat needs a model with a chat template', 'use its Instruct version, or leave out --chat')
  const training = await readExamples('training', file, rules, context)
  const sets = [training]
  const { validation } = userFlags
  if (validation !== undefined && validationShare(validation) === undefined)
    sets.push(await readExamples('validation', validation, rules, context))
  for (const [name, column] of Object.entries(rules.columns)) {
    // An ignored column (`COLUMN=`) may occur only in the validation examples.
    if ((column === '' ? sets : [training]).some(({ findings }) => findings.applied.has(name))) continue
    const problem = `no example of ${training.label} has such a column${column && `, or its layout has no ${name}`}`
    throw new UsageError(plain(`--columns ${name}=${column}: ${problem}`), 'check the spelling, or leave it out')
  }
  if (validationShare(validation) === undefined || training.findings.examples > 1) return sets
  throw new UsageError(`--validation ${validation} would hold out the only example`, 'add examples, or leave it out')
}

function columnsOf({ columns }: FinetuneFlags): ColumnMap {
  const map = new Map<string, string>()
  for (const pair of columns?.split(',') ?? []) {
    const [, name = '', column = ''] = /^([^=]+)=(.*)/.exec(pair)?.map((part) => part.trim()) ?? []
    if (name === '' || map.has(name) || (column !== '' && !COLUMN_NAMES.includes(name)))
      throw new UsageError(
        `--columns: '${plain(pair)}' is not accepted; use NAME=COLUMN, like instruction=question, or COLUMN= to ignore it`,
        `each NAME can be given once: ${COLUMN_NAMES.join(', ')}`
      )
    map.set(name, column)
  }
  return Object.fromEntries(map)
}
