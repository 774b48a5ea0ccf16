/** Reads a LoRA adapter in PEFT's format, and rejects features that the engines would apply differently from PEFT. */
import { closeSync, existsSync, fstatSync, globSync, openSync, readSync, statSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import * as z from 'zod'
import { tryParseJsonObject } from '../../core/text/json.ts'
import { UsageError } from '../command/errors.ts'
import { readGivenText } from '../command/given-file.ts'
import { plain } from '../format/text.ts'

const CONFIG_FILE = 'adapter_config.json'
const WEIGHTS_FILE = 'adapter_model.safetensors'
const MAX_HEADER_BYTES = 32 * 1024 * 1024
const MERGE_HINT = "merge it into the model with PEFT's merge_and_unload(), and serve that model"

const UNSUPPORTED_VARIANTS = ['use_dora', 'use_qalora', 'layer_replication', 'alora_invocation_tokens']
/** Variants that `engine/lora_merge.py` supports. PEFT uses all three for the experts of an MoE model. */
const MERGEABLE_VARIANTS = ['target_parameters', 'rank_pattern', 'alpha_pattern']
/** These initializations change the base weights. */
const BASE_CHANGING_INITS = /^(pissa|olora|corda|loftq|lora_ga)/
/**
 * Matches the name of a LoRA matrix. Excludes `lm_head`, because the output layer can share its weights with the
 * embedding.
 */
const MATRIX = /^base_model\.model\.(?!.*lm_head)(.+)\.lora_[AB]\.weight$/
const LAYER = /\.(\d+)\./

const ConfigSchema = z.looseObject({
  peft_type: z.literal('LORA'),
  base_model_name_or_path: z.string().nullish(),
  r: z.int().positive(),
  lora_alpha: z.number().positive()
})
const HeaderSchema = z.record(
  z.string(),
  z.object({ shape: z.array(z.int()), data_offsets: z.tuple([z.int(), z.int()]) })
)
type Header = z.infer<typeof HeaderSchema>

export interface Adapter {
  dir: string
  rank: number
  /** The name or path of the model that it was trained on. */
  base: string
  modules: Array<{ name: string; layer: number | undefined; inputs: number; outputs: number }>
  /**
   * A feature or module that the engines cannot apply at run time, so the adapter must be merged into the model.
   * Undefined if there is none.
   */
  unusual: string | undefined
}

/**
 * @param pathArgument the path of an adapter, or of a job's results that contain one
 * @throws UsageError
 */
export function readAdapter(pathArgument: string): Adapter {
  const dir = findAdapter(resolve(pathArgument))
  const { data: config } = ConfigSchema.safeParse(tryParseJsonObject(readGivenText(join(dir, CONFIG_FILE))))
  if (config === undefined)
    throw new UsageError(`--adapter: ${join(dir, CONFIG_FILE)} does not describe a LoRA adapter`)
  const header = readHeader(join(dir, WEIGHTS_FILE))
  const isSet = (name: string): boolean => config[name] === true || Object.keys(config[name] ?? {}).length > 0
  const variant = MERGEABLE_VARIANTS.find(isSet)
  const unsupported =
    UNSUPPORTED_VARIANTS.find(isSet) ??
    BASE_CHANGING_INITS.exec(String(config['init_lora_weights']))?.[0] ??
    Object.keys(header).find((name) => !MATRIX.test(name))
  if (unsupported !== undefined)
    throw new UsageError(
      `--adapter: only plain LoRA of linear layers can be served, but this has ${plain(unsupported)}`,
      MERGE_HINT
    )
  const modules = Object.keys(header).map((key) => {
    const [, name = ''] = MATRIX.exec(key) ?? []
    const [, layer] = LAYER.exec(name) ?? []
    const [a = [], b = []] = ['A', 'B'].map((side) => header[`base_model.model.${name}.lora_${side}.weight`]?.shape)
    if (a[0] === undefined || a[0] !== b[1] || (variant === undefined && a[0] !== config.r))
      throw new UsageError(
        `--adapter: ${plain(name)} lacks the two matrices of rank ${config.r} that ${CONFIG_FILE} describes`
      )
    return { name, layer: layer === undefined ? undefined : Number(layer), inputs: a[1] ?? 0, outputs: b[0] ?? 0 }
  })
  const unusual = variant ?? modules.find(({ layer }) => layer === undefined)?.name
  return { dir, rank: config.r, base: config.base_model_name_or_path ?? '', modules, unusual }
}

function findAdapter(dir: string): string {
  if (statSync(dir, { throwIfNoEntry: false })?.isDirectory() !== true)
    throw new UsageError(`--adapter: ${dir} is not a directory`, `specify the directory that contains ${CONFIG_FILE}`)
  if (existsSync(join(dir, CONFIG_FILE))) return dir
  const candidates = globSync([`adapter/${CONFIG_FILE}`, `*/adapter/${CONFIG_FILE}`], { cwd: dir }).map((file) =>
    join(dir, dirname(file))
  )
  const [first] = candidates
  if (first === undefined)
    throw new UsageError(`--adapter: ${dir} has no ${CONFIG_FILE}`, '`swarm finetune` trains an adapter')
  if (candidates.length > 1)
    throw new UsageError(`--adapter: ${dir} has several adapters`, `choose one: ${plain(candidates.join(', '))}`)
  return first
}

function readHeader(file: string): Header {
  if (!existsSync(file)) throw new UsageError(`--adapter: ${file} does not exist`, "PEFT's save_pretrained() writes it")
  const fd = openSync(file, 'r')
  try {
    const read = (at: number, length: number): Buffer => {
      const bytes = Buffer.alloc(length)
      readSync(fd, bytes, 0, length, at)
      return bytes
    }
    const length = Math.min(MAX_HEADER_BYTES, Number(read(0, 8).readBigUInt64LE()))
    const { __metadata__: _, ...tensors } = tryParseJsonObject(read(8, length).toString()) ?? {}
    const { data: header = {} } = HeaderSchema.safeParse(tensors)
    const end = Object.values(header).reduce((max, { data_offsets }) => Math.max(max, data_offsets[1]), 0)
    if (end > 0 && 8 + length + end === fstatSync(fd).size) return header
    throw new UsageError(`--adapter: ${file} is empty, truncated or not safetensors`, 'download or save it again')
  } finally {
    closeSync(fd)
  }
}
