/** `swarm serve hf:OWNER/MODEL --adapter DIR`: makes a language model's engine answer every request with a LoRA adapter. */
import { isRepository } from '../../files/models/address.ts'
import { Inside } from '../../lease/sandbox/spec.ts'
import { shapeOf } from '../../workloads/fine-tuning/model-shape.ts'
import { readUnfinished, unfinishedText } from '../../workloads/fine-tuning/unfinished.ts'
import { UsageError } from '../command/errors.ts'
import { plain } from '../format/text.ts'
import { type Adapter, MERGE, readAdapter } from './adapter-files.ts'
import { configOf, type Service, type Wanted } from './engine.ts'

const ADAPTER_SET = 'adapter'
const ADAPTER_FOLDER = `${Inside.data}/${ADAPTER_SET}`
/** The values that `--max-lora-rank` accepts. */
const VLLM_RANKS = [8, 16, 32, 64, 128, 256, 320, 512]
/** Engine flags that could make the base model answer. */
const CONFLICTING = /^--(served[-_]model[-_]name|(no[-_])?enable[-_]lora|lora(?![-_]dtype)|config(=|$))/

type Base = Pick<Wanted, 'repository' | 'model' | 'words'>

/** @throws UsageError if the engine cannot apply the adapter, or it belongs to another model */
export function withAdapter(service: Service, base: Base, warn?: (text: string) => void): Service {
  const { flags, command } = service
  if (flags.adapter === undefined) return service
  const { repository, words } = base
  const own = command.slice(0, command.length - words.length)
  const isVllm = own.includes('--served-model-name') && !isOtherKind(base)
  if (!isVllm && !/^llama_\w+\.py$/.test(own[1] ?? '')) throw notForAdapters()
  const conflict = words.find((word) => CONFLICTING.test(word))
  if (conflict !== undefined)
    throw new UsageError(`--adapter cannot be combined with ${conflict}`, 'remove one of them')
  const adapter = readAdapter(flags.adapter)
  refuseMismatch(adapter, base)
  const unfinished = readUnfinished(adapter.dir)
  if (unfinished !== undefined) warn?.(unfinishedText(unfinished))
  if (isRepository(adapter.base) && !stem(repository).endsWith(stem(adapter.base)))
    warn?.(`the adapter was trained on ${adapter.base}; it answers well only if ${repository} has the same weights`)
  // Another service may serve the base model, whose name must stay unambiguous.
  const name = `${repository}:adapter`
  // vLLM needs another name for the base model, which the middleware hides.
  const alias = isVllm ? 'base' : name
  return {
    ...service,
    flags: { ...flags, data: [...(flags.data ?? []), `${ADAPTER_SET}=${adapter.dir}`] },
    command: [
      ...own.map((word) => (word === repository ? alias : word)),
      ...(isVllm ? vllmFlags(adapter, base, name) : []),
      ...words
    ],
    // The `vllm` command does not look for the middleware in the working directory.
    variables: { ...service.variables, MODEL_ADAPTER: name, ...(isVllm && { PYTHONPATH: Inside.work }) }
  }
}

export function notForAdapters(): UsageError {
  return new UsageError(
    '--adapter works only with a language model whose engine Swarm chooses: swarm serve hf:OWNER/MODEL --adapter DIR',
    'give it to your own program with --data adapter=DIR'
  )
}

/** vLLM also runs models for speech and embeddings. */
function isOtherKind(base: Base): boolean {
  return configOf(base)['is_encoder_decoder'] === true || base.model?.paths.includes('modules.json') === true
}

function vllmFlags({ rank, modules }: Adapter, base: Base, name: string): string[] {
  // vLLM skips, without an error, the weights for which it finds no layer.
  if (base.model === undefined)
    throw new UsageError(
      `the hub did not describe ${base.repository}, so the adapter cannot be checked against it`,
      "check the model's name and your access to it, and try again"
    )
  const prefix = 'text_config' in configOf(base) ? /\blanguage_model\.|\bvis(ion|ual)/ : /^(?!.*language_model\.)/
  const stray = modules.find((module) => !prefix.test(module.name))
  if (stray !== undefined)
    throw new UsageError(
      `vLLM names the layers of ${base.repository} differently, and would ignore ${plain(stray.name)}`,
      MERGE
    )
  const most = VLLM_RANKS.find((each) => each >= rank)
  if (most === undefined) throw new UsageError(`the adapter's rank of ${rank} is too high for vLLM`, MERGE)
  const lora = ['--enable-lora', '--lora-modules', `${name}=${ADAPTER_FOLDER}`, '--max-lora-rank', String(most)]
  return [...lora, '--middleware', 'vllm_adapter.OnlyAdapter']
}

/** GGUF repositories have no config. There, the provider compares the adapter with the file. */
function refuseMismatch({ modules, base: trainedOn }: Adapter, { repository, model }: Base): void {
  const shape = model && shapeOf(model)
  if (shape === undefined) return
  const { layers, hidden, intermediate, hasExperts } = shape
  const wrong = modules.find(({ name, layer, inputs, outputs }) => {
    if (/vis(ion|ual)|audio/.test(name)) return false
    if (layer >= layers) return true
    if (name.endsWith('.mlp.down_proj')) return outputs !== hidden || (!hasExperts && inputs % intermediate !== 0)
    return /\.([qkv]_proj|qkv_proj|c_attn)$/.test(name) && inputs !== hidden
  })
  if (wrong === undefined) return
  throw new UsageError(
    `the adapter does not match ${repository}: ${plain(wrong.name)} is ${wrong.outputs} × ${wrong.inputs}, but the model has ${layers} layers with a hidden size of ${hidden} and an MLP size of ${intermediate}`,
    `serve the model that it was trained on${isRepository(trainedOn) ? `: hf:${trainedOn}` : ''}`
  )
}

/** A model's name without its owner and quantization. */
function stem(repository: string): string {
  return repository
    .toLowerCase()
    .replace(/^.*\//, '')
    .replace(/[-_.](gguf|awq|gptq|fp8|bnb|i1|q\d_).*$/, '')
}
