/** Checks a model, examples and flags, and turns them into a job of the fine-tuning program. */
import { statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { isNoGpu } from '../../../../protocol/fit/gpu-grammar.ts'
import { NO_RAY } from '../../../../protocol/fit/versions.ts'
import { isUtf16, decodeText, wideEncodingOf } from '../../../core/disk/text-file.ts'
import { given } from '../../../core/given.ts'
import { parseHubAddress } from '../../../files/models/address.ts'
import { type KnownModel, objectIn } from '../../../files/models/known-model.ts'
import type { Kind } from '../../../jobs/fields/kinds.ts'
import { checkExamples, type Example, longestLine } from '../../../workloads/fine-tuning/examples.ts'
import { gpuGb, type TrainingMemory, trainingMemory } from '../../../workloads/fine-tuning/memory.ts'
import { shapeOf } from '../../../workloads/fine-tuning/model-shape.ts'
import { PROGRAM_FOLDER } from '../../../workloads/fine-tuning/training.ts'
import { UsageError } from '../../command/errors.ts'
import { readGivenBytes } from '../../command/given-file.ts'
import { chatTemplateOf } from '../../engines/chat-template.ts'
import { MODEL_SET } from '../../engines/engine.ts'
import { plain } from '../../format/text.ts'
import { flagLabel } from '../../submit/job/needs.ts'
import type { RunFlags } from '../../submit/job/submission.ts'
import { gpus, readAs } from '../../submit/job/values.ts'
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
  'EXPORT',
  'SEED',
  'MAX_TIME_SECONDS'
]
const MAX_LEARNING_RATE = 0.2
const UNKNOWN_MODEL_MIB = 4096
/** The multimodal architectures that transformers loads as causal language models: whole, or only their text part. */
const LOADED_WHOLE = ['gemma3', 'gemma3n', 'gemma4', 'gemma4_unified']
const LOADED_AS_TEXT = ['llama4', 'mllama', 'qwen3_5', 'qwen3_5_moe']
const EXAMPLE = '{"messages": [{"role": "user", "content": "Hi"}, {"role": "assistant", "content": "Ahoy!"}]}'

export interface Training {
  flags: RunFlags
  variables: Record<string, string>
  memory: TrainingMemory | undefined
  isServable: boolean
  warnings: string[]
}

/** @param model its metadata, if the hub responded @throws UsageError */
export async function readTraining(
  address: string,
  file: string,
  typed: FinetuneFlags,
  model?: KnownModel
): Promise<Training> {
  const variables = {
    BASE_DATA: MODEL_SET,
    BASE_MODEL: parseHubAddress(address).repository,
    ...given({ BASE_COMMIT: model?.commit }),
    ...hyperparameters(typed)
  }
  if (model !== undefined) refuseUntrainable(model)
  const validation = validationShare(typed.validation) === undefined ? typed.validation : undefined
  const files = Object.entries({ training: file, ...given({ validation }) })
  const longest = Math.max(...(await Promise.all(files.map(async ([, path]) => await checkFile(path, model)))))
  const memory = model && trainingMemory(model, longest, variables)
  const gpu = typed.gpus === undefined || isNoGpu(typed.gpus) ? undefined : gpus('--gpus', typed.gpus)
  if (gpu !== undefined && gpu.count > 1)
    throw new UsageError(
      'fine-tuning uses one GPU per provider',
      'use --gpus 1, which splits a large model across providers'
    )
  const ramMib = gpu === undefined ? memory?.cpuMib[typed.baseBits === '4' ? 4 : 16] : memory?.hostMib
  const flags = {
    name: 'finetune',
    memory: `${ramMib ?? UNKNOWN_MODEL_MIB}MiB`,
    requirements: join(PROGRAM_FOLDER, 'requirements.txt'),
    ...typed,
    data: [
      `${MODEL_SET}=${address}`,
      ...files.map(([name, path]) => `${name}=${resolve(path)}`),
      ...(typed.data ?? [])
    ],
    workingDir: PROGRAM_FOLDER,
    ray: NO_RAY,
    // After a loss, the job restarts elsewhere and resumes from its checkpoint.
    minNodes: 1
  }
  const isServable = !LOADED_AS_TEXT.includes((model && shapeOf(model))?.modelType ?? '')
  const warnings = warningsOf(typed, gpu, memory)
  if (!isServable)
    warnings.push("only the model's text part is trained: PEFT loads that adapter, but `swarm serve --adapter` cannot")
  return { flags, variables, memory, isServable, warnings }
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

/** Resolves with the length of its longest example, in bytes. */
async function checkFile(file: string, model: KnownModel | undefined): Promise<number> {
  // The node reads it again, so a pipe would be empty by then.
  if (statSync(file, { throwIfNoEntry: false })?.isFile() === false)
    throw new UsageError(`${file} is not a regular file`, 'save the examples in one JSONL file')
  const saved = readGivenBytes(file)
  const bytes = isUtf16(wideEncodingOf(saved)) ? Buffer.from(decodeText(saved, file)) : saved
  const template = model && chatTemplateOf(model)
  const checked = await checkExamples(bytes, (example) => untrainable(example, template))
  if (typeof checked === 'number') return longestLine(bytes)
  const hint = /^\s*\[/.test(bytes.toString('utf8', 0, 64))
    ? "convert the JSON array to one object per line: jq -c '.[]' OLD > NEW"
    : `each line is like ${template === '' ? '' : `${EXAMPLE} or `}{"prompt": "2+2=", "completion": "4"}`
  throw new UsageError(`${file}: ${plain(checked)}`, hint)
}

/** What the format allows, but would end Swarm's program after it has loaded the model. */
function untrainable({ messages, prompt, completion }: Example, template: string | undefined): string | undefined {
  const texts = messages?.map(({ content }) => content) ?? [prompt, completion]
  if (texts.some((text) => typeof text === 'string' && !text.isWellFormed()))
    return 'has half of a surrogate pair, such as a truncated emoji'
  if (messages === undefined) return undefined
  if (template === '') return 'has "messages", but the model has no chat template; use its Instruct version'
  if (
    template?.includes('tool_calls') === false &&
    messages.some(({ tool_calls }) => Array.isArray(tool_calls) && tool_calls.length > 0)
  )
    return "has tool calls, which the model's chat template leaves out; write them as text, or choose another model"
  const [first] = messages
  return first?.role === 'assistant' && first.weight !== 0
    ? 'starts with the assistant; put a system or user message first'
    : undefined
}
