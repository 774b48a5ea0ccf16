/** Checks a model, examples and flags, and turns them into a job of the fine-tuning program. */
import { join } from 'node:path'
import { isNoGpu } from '../../../../protocol/fit/gpu-grammar.ts'
import { NO_RAY } from '../../../../protocol/fit/versions.ts'
import { given } from '../../../core/given.ts'
import { parseHubAddress } from '../../../files/models/address.ts'
import { type KnownModel, objectIn } from '../../../files/models/known-model.ts'
import type { Kind } from '../../../jobs/fields/kinds.ts'
import type { ColumnMap } from '../../../workloads/fine-tuning/data/columns.ts'
import { COLUMN_NAMES } from '../../../workloads/fine-tuning/data/layouts.ts'
import { gpuGb, type TrainingMemory, trainingMemory } from '../../../workloads/fine-tuning/memory.ts'
import { LOADED_AS_TEXT, LOADED_WHOLE, shapeOf } from '../../../workloads/fine-tuning/model-shape.ts'
import { PROGRAM_FOLDER } from '../../../workloads/fine-tuning/training.ts'
import { UsageError } from '../../command/errors.ts'
import { chatTemplateOf } from '../chat-template.ts'
import { MODEL_SET } from '../engine.ts'
import { plain } from '../../format/text.ts'
import { flagLabel } from '../../submit/job/needs.ts'
import type { RunFlags } from '../../submit/job/submission.ts'
import { gpus, readAs } from '../../submit/job/values.ts'
import { type ExampleSet, type Reading, readExamples } from './examples.ts'
import { exportsOf, type FinetuneFlags, TRAINING_FIELDS, validationShare } from './flags.ts'

/** The program takes a multiple of this. */
export const LEARNING_RATE = 2e-4
/** The variables that `swarm finetune` sets for its program. */
export const OWN_VARIABLES = [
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
  'EXPORT',
  'SEED',
  'MAX_TIME_SECONDS'
]
const MAX_LEARNING_RATE = 0.2
const UNKNOWN_MODEL_MIB = 4096

export interface Training {
  flags: RunFlags
  variables: Record<string, string>
  memory: TrainingMemory | undefined
  isServable: boolean
  warnings: string[]
  sets: ExampleSet[]
}

/** @param model its metadata, if the hub responded @throws UsageError */
export async function readTraining(
  address: string,
  file: string,
  typed: FinetuneFlags,
  reading: Reading,
  model?: KnownModel
): Promise<Training> {
  const variables = {
    BASE_DATA: MODEL_SET,
    BASE_MODEL: parseHubAddress(address).repository,
    ...given({ BASE_COMMIT: model?.commit }),
    ...hyperparameters(typed)
  }
  if (model !== undefined) refuseUntrainable(model)
  const gpu = typed.gpus === undefined || isNoGpu(typed.gpus) ? undefined : gpus('--gpus', typed.gpus)
  if (gpu !== undefined && gpu.count > 1)
    throw new UsageError(
      'fine-tuning uses one GPU per provider',
      'use --gpus 1, which splits a large model across providers'
    )
  const sets = await readSets(file, typed, reading, model)
  const longest = Math.max(...sets.map(({ findings }) => findings.longestBytes))
  const memory = model && trainingMemory(model, longest, variables)
  const ramMib = gpu === undefined ? memory?.cpuMib[typed.baseBits === '4' ? 4 : 16] : memory?.hostMib
  const flags = {
    name: 'finetune',
    memory: `${ramMib ?? UNKNOWN_MODEL_MIB}MiB`,
    requirements: join(PROGRAM_FOLDER, 'requirements.txt'),
    ...typed,
    data: [`${MODEL_SET}=${address}`, ...sets.map(({ name, path }) => `${name}=${path}`), ...(typed.data ?? [])],
    workingDir: PROGRAM_FOLDER,
    ray: NO_RAY,
    // After a loss, the job restarts elsewhere and resumes from its checkpoint.
    minNodes: 1
  }
  const isServable = (model && shapeOf(model))?.modelType !== 'mllama'
  const warnings = [
    ...sets.flatMap(({ label, findings }) => findings.warnings.map((warning) => plain(`${label}: ${warning}`))),
    ...warningsOf(typed, gpu, memory)
  ]
  if (!isServable)
    warnings.push('vLLM does not support this architecture, so `swarm serve` cannot serve it; PEFT loads the adapter')
  return { flags, variables, memory, isServable, warnings, sets }
}

function warningsOf(typed: FinetuneFlags, gpu: ReturnType<typeof gpus> | undefined, memory?: TrainingMemory): string[] {
  if (memory === undefined)
    return ["the model's size is unknown, so it is not split; set --gpus and --memory to fit it"]
  if (typed.gpus === undefined) return ['training on CPUs is slow; add --gpus 1 for a GPU']
  const neededGb = gpuGb(memory.gpuMib[typed.baseBits === '16' ? 16 : 4])
  const askedGb = gpu?.minMemoryGb || gpu?.maxMemoryGb || Infinity
  return askedGb < neededGb
    ? [`training needs about ${neededGb} GB, more than --gpus ${typed.gpus}; --gpus 1 finds enough memory`]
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
  return given({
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
  const original = 'train the original model; `swarm serve --adapter` also takes the result with a quantized version'
  if (shapeOf(model)?.isQuantized === true || files.some(({ path }) => /\.gguf$/i.test(path)))
    throw new UsageError(`${repository} has quantized or GGUF weights, which cannot be fine-tuned`, original)
  if (!files.some(({ path }) => path === 'config.json'))
    throw new UsageError(`${repository} has no config.json, so transformers cannot load it`)
  const { architectures, model_type } = objectIn(model, 'config.json')
  const name = Array.isArray(architectures) ? architectures.join() : 'ForCausalLM'
  if (!/ForCausalLM|LMHeadModel/.test(name) && ![...LOADED_WHOLE, ...LOADED_AS_TEXT].includes(String(model_type)))
    throw new UsageError(
      `${repository} is a ${plain(name)}, not a causal language model`,
      'train it with your own script and `swarm run`'
    )
}

async function readSets(
  file: string,
  typed: FinetuneFlags,
  reading: Reading,
  model?: KnownModel
): Promise<ExampleSet[]> {
  const rules = { columns: columnsOf(typed), template: model && chatTemplateOf(model) }
  const training = await readExamples('training', file, rules, reading)
  const sets = [training]
  const { validation } = typed
  if (validation !== undefined && validationShare(validation) === undefined)
    sets.push(await readExamples('validation', validation, rules, reading))
  for (const [name, column] of Object.entries(rules.columns)) {
    // A column to ignore may be in the validation examples alone.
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
