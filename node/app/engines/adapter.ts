/**
 * `swarm serve hf:OWNER/MODEL --adapter DIR`: configures a language model's engine to apply a LoRA adapter to every
 * request.
 */
import { isRepository } from '../../files/models/address.ts'
import { patternsFor } from '../../files/models/choice.ts'
import { SandboxPaths } from '../../lease/sandbox/spec.ts'
import { shapeOf } from '../../workloads/fine-tuning/model-shape.ts'
import { readUnfinished, unfinishedText } from '../../workloads/fine-tuning/unfinished.ts'
import { UsageError } from '../command/errors.ts'
import { plain } from '../format/text.ts'
import { type Adapter, readAdapter } from './adapter-files.ts'
import { configOf, type Service, type ServeRequest } from './engine.ts'
import { mergeableFiles } from './mergeable.ts'

const ADAPTER_DATASET = 'adapter'
const ADAPTER_FOLDER = `${SandboxPaths.data}/${ADAPTER_DATASET}`
/** The values that `--max-lora-rank` accepts. */
const VLLM_RANKS = [8, 16, 32, 64, 128, 256, 320, 512]
/**
 * The model types for which vLLM applies LoRA to every linear layer. With other types it may ignore part of an adapter,
 * or fail to start.
 */
const VLLM_LORA_TYPES = [
  'apertus',
  'cohere',
  'cohere2',
  'exaone4',
  'gemma',
  'gemma2',
  'gemma3',
  'gemma3_text',
  'glm4',
  'granite',
  'llama',
  'ministral',
  'ministral3',
  'mistral',
  'nemotron',
  'olmo',
  'olmo2',
  'olmo3',
  'phi3',
  'qwen2',
  'qwen3',
  'smollm3'
]
/**
 * These flags make a replica download and load the transformers files, even if the repository also has Mistral's
 * format.
 */
const TRANSFORMERS_FORMAT = ['--config-format', 'hf', '--load-format', 'safetensors']
/** Engine flags that could cause requests to be served without the adapter. */
const CONFLICTING_FLAGS = /^--(served[-_]model[-_]name|(no[-_])?enable[-_]lora|lora(?![-_]dtype)|config(=|$))/

/** The base model, and the user's engine flags (`words`). */
type BaseModel = Pick<ServeRequest, 'repository' | 'model' | 'words'>

/** @throws UsageError if the engine cannot apply the adapter, or the adapter belongs to another model */
export function withAdapter(service: Service, base: BaseModel, warn?: (text: string) => void): Service {
  const { flags, command } = service
  if (flags.adapter === undefined) return service
  const { repository, words } = base
  const engineCommand = command.slice(0, command.length - words.length)
  const isVllm = engineCommand.includes('--served-model-name') && !isSpeechOrEmbedding(base)
  if (!isVllm && !/^llama_\w+\.py$/.test(engineCommand[1] ?? '')) throw adapterUnsupportedError()
  const conflict = words.find((word) => CONFLICTING_FLAGS.test(word))
  if (conflict !== undefined)
    throw new UsageError(`--adapter cannot be combined with ${conflict}`, 'remove one of them')
  const adapter = readAdapter(flags.adapter)
  refuseMismatch(adapter, base)
  const unfinished = readUnfinished(adapter.dir)
  if (unfinished !== undefined && unfinished.step < unfinished.total_steps) warn?.(unfinishedText(unfinished))
  if (isRepository(adapter.base) && !modelStem(repository).endsWith(modelStem(adapter.base)))
    warn?.(`the adapter was trained on ${adapter.base}; it answers well only if ${repository} has the same weights`)
  // Another service may serve the base model, whose name must stay unambiguous.
  const name = `${repository}:adapter`
  const commandServedAs = (alias: string): string[] => engineCommand.map((word) => (word === repository ? alias : word))
  const serviceWithData = {
    ...service,
    flags: { ...flags, data: [...(flags.data ?? []), `${ADAPTER_DATASET}=${adapter.dir}`] }
  }
  const variables = { ...service.variables, MODEL_ADAPTER: name }
  if (!isVllm) {
    if (adapter.unusual !== undefined)
      throw new UsageError(
        `llama.cpp cannot apply an adapter with ${plain(adapter.unusual)}`,
        "serve the model's safetensors with vLLM: add --gpus 1, or -- --max-model-len auto"
      )
    return { ...serviceWithData, command: [...commandServedAs(name), ...words], variables }
  }
  if (mustMerge(adapter, base)) {
    const format = usesMistralFormat(base) ? TRANSFORMERS_FORMAT : []
    return { ...serviceWithData, command: [...withMerge(commandServedAs(name)), ...format, ...words] }
  }
  return {
    ...serviceWithData,
    // vLLM needs another name for the base model. Swarm's middleware `vllm_adapter.OnlyAdapter` hides that name from
    // clients.
    command: [...commandServedAs('base'), ...loraFlags(adapter, name), ...words],
    // The `vllm` command does not look for the middleware in the working directory.
    variables: { ...variables, PYTHONPATH: SandboxPaths.work }
  }
}

export function adapterUnsupportedError(): UsageError {
  return new UsageError(
    '--adapter works only with a language model whose engine Swarm chooses: swarm serve hf:OWNER/MODEL --adapter DIR',
    'give it to your own program with --data adapter=DIR'
  )
}

/** Whether this is a speech or embedding model, which vLLM also runs. */
function isSpeechOrEmbedding(base: BaseModel): boolean {
  return configOf(base)['is_encoder_decoder'] === true || base.model?.paths.includes('modules.json') === true
}

/**
 * Whether the adapter must be merged into the weights, rather than applied by vLLM at run time.
 * @throws UsageError if neither is possible
 */
function mustMerge(adapter: Adapter, base: BaseModel): boolean {
  const { model, repository } = base
  if (model === undefined)
    throw new UsageError(
      `the hub did not describe ${repository}, so the adapter cannot be checked against it`,
      "check the model's name and your access to it, and try again"
    )
  const obstacle = loraObstacle(adapter, base)
  const hasLora = VLLM_LORA_TYPES.includes(String(configOf(base)['model_type'])) || usesMistralFormat(base)
  if (mergeableFiles(model).length > 0) return obstacle !== undefined || !hasLora
  if (obstacle === undefined) return false
  throw new UsageError(
    `${obstacle}, and an adapter cannot be merged into the weights of ${repository}`,
    'serve the unquantized model, in safetensors'
  )
}

function usesMistralFormat({ model, words }: BaseModel): boolean {
  return patternsFor(['vllm', ...words], model?.paths ?? []) !== ''
}

function loraObstacle({ rank, modules, unusual }: Adapter, base: BaseModel): string | undefined {
  if (unusual !== undefined) return `vLLM cannot apply an adapter with ${plain(unusual)}`
  if (VLLM_RANKS.every((each) => each < rank)) return `the adapter's rank of ${rank} is too high for vLLM`
  // vLLM silently skips weights whose names match no layer.
  const prefix = 'text_config' in configOf(base) ? /\blanguage_model\.|\bvis(ion|ual)/ : /^(?!.*language_model\.)/
  const unmatched = modules.find((module) => !prefix.test(module.name))
  return unmatched && `vLLM names the layers differently and would ignore ${plain(unmatched.name)}`
}

function loraFlags({ rank }: Adapter, name: string): string[] {
  const maxRank = VLLM_RANKS.find((each) => each >= rank)
  const lora = ['--enable-lora', '--lora-modules', `${name}=${ADAPTER_FOLDER}`, '--max-lora-rank', String(maxRank)]
  return [...lora, '--middleware', 'vllm_adapter.OnlyAdapter']
}

/**
 * Launchers are Python scripts that wrap the `vllm` command. Inserts the one that merges the adapter after any others,
 * so that each stage of a split model merges only its own layers.
 */
function withMerge(command: string[]): string[] {
  const start = command.includes('vllm_cpu.py') ? command.indexOf('vllm_cpu.py') - 1 : command.indexOf('vllm')
  return command.toSpliced(start, 0, 'python', 'vllm_merged.py')
}

/**
 * Throws if the adapter's shapes do not match the model. GGUF repositories have no config, so for them the provider
 * checks the adapter against the file.
 */
function refuseMismatch({ modules, base: trainedOn }: Adapter, { repository, model }: BaseModel): void {
  const shape = model && shapeOf(model)
  if (shape === undefined) return
  const { layers, hidden, intermediate, hasExperts } = shape
  const mismatch = modules.find(({ name, layer, inputs, outputs }) => {
    if (/vis(ion|ual)|audio/.test(name)) return false
    if (layer !== undefined && layer >= layers) return true
    if (name.endsWith('.mlp.down_proj')) return outputs !== hidden || (!hasExperts && inputs % intermediate !== 0)
    return /\.([qkv]_proj|qkv_proj|c_attn)$/.test(name) && inputs !== hidden
  })
  if (mismatch === undefined) return
  throw new UsageError(
    `the adapter does not match ${repository}: ${plain(mismatch.name)} is ${mismatch.outputs} × ${mismatch.inputs}, but the model has ${layers} layers with a hidden size of ${hidden} and an MLP size of ${intermediate}`,
    `serve the model that it was trained on${isRepository(trainedOn) ? `: hf:${trainedOn}` : ''}`
  )
}

/** A model's name without its owner and quantization. */
function modelStem(repository: string): string {
  return repository
    .toLowerCase()
    .replace(/^.*\//, '')
    .replace(/[-_.](gguf|awq|gptq|fp8|bnb|i1|q\d_).*$/, '')
}
