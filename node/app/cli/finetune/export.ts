/**
 * `swarm finetune --export`: rejects models that cannot be exported, and adds the job inputs that `tuning/export.py`
 * needs.
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Config } from '../../../core/config/index.ts'
import { type KnownModel, modelConfigIn } from '../../../files/models/known-model.ts'
import { DEFAULT_RESULT_BYTES, maxResultBytes } from '../../../files/result-limit.ts'
import { shapeOf } from '../../../workloads/fine-tuning/model-shape.ts'
import { UsageError } from '../../command/errors.ts'
import { ENGINE_SCRIPTS_DIR } from '../../engines/engine.ts'
import { type Progress, llamaConverter } from '../../engines/llama-converter.ts'
import { mergeableFiles } from '../../engines/mergeable.ts'
import { plain, shellWord } from '../../format/text.ts'
import { memoryMib } from '../../submit/job/values.ts'
import { exportsOf, type FinetuneFlags } from '../../engines/training/flags.ts'
import type { Training } from '../../engines/training/request.ts'

/** The GGUF converter needs this package for tokenizers such as Gemma's. */
const SENTENCEPIECE = 'sentencepiece==0.2.3'
/** The converter runs as a second torch process, and holds up to three 32-bit copies of the largest tensor. */
const CONVERTER_MIB = 1024
const CONVERTER_BYTES_PER_WEIGHT = 12
/** Extra result size for the adapter, its checkpoints and the tokenizer, as a fraction of the model's size. */
const OTHER_RESULTS_SHARE = 0.05
const MIB = 2 ** 20

interface Context extends Progress {
  /** The flags that the user gave on the command line. */
  typed: FinetuneFlags
  /** The model's metadata, if the hub responded. */
  model: KnownModel | undefined
  config: Pick<Config, 'maxResultMib' | 'maxArchiveMib'>
  env: NodeJS.ProcessEnv
}

/**
 * Adds the export settings to a training job. The job itself checks tensor names, the tokenizer and disk space before
 * it trains.
 * @throws UsageError
 */
export async function withExport<Job extends Pick<Training, 'flags' | 'warnings'>>(
  training: Job,
  { typed: userFlags, model, config, env, ...progress }: Context
): Promise<Job> {
  const formats = exportsOf(userFlags)
  if (formats.length === 0) return training
  const warnings = [...training.warnings, ...(model === undefined ? [] : checkSize(model, formats.length, config))]
  const data = [...(training.flags.data ?? []), `export-merge=${join(ENGINE_SCRIPTS_DIR, 'lora_merge.py')}`]
  const flags = { ...training.flags, data }
  if (formats.includes('gguf')) {
    const converter = await llamaConverter(env, progress)
    if (model !== undefined) await checkGgufSupport(model, converter)
    data.push(`export-converter=${converter}`)
    flags.with = [...new Set([flags.with ?? [], SENTENCEPIECE].flat())]
    if (userFlags.memory === undefined && flags.memory !== undefined)
      flags.memory = `${memoryMib('--memory', flags.memory) + converterMib(model)}MiB`
  }
  return { ...training, flags, warnings }
}

/** Returns usage hints for the exported models in a job's results. */
export function exportLines(userFlags: FinetuneFlags, folder: string): string[] {
  const lines = {
    merged: `→ load it with transformers: ${shellWord(join(folder, 'merged'))}`,
    gguf: `→ add it to Ollama: ollama create tuned -f ${shellWord(join(folder, 'gguf/Modelfile'))}`
  }
  return exportsOf(userFlags).map((format) => lines[format])
}

/** Checks the export against the result size limit, and returns warnings. */
function checkSize(model: KnownModel, copies: number, config: Context['config']): string[] {
  const files = mergeableFiles(model)
  if (files.length === 0)
    throw new UsageError(
      `--export needs a model.safetensors, which ${model.repository} does not have`,
      "train without --export, and merge the adapter with PEFT's merge_and_unload()"
    )
  const bytes = files.reduce((sum, { sizeBytes = 0 }) => sum + sizeBytes, 0) * (copies + OTHER_RESULTS_SHARE)
  const mib = Math.ceil(bytes / MIB)
  const setting = `swarm start --max-result ${mib}MiB`
  if (bytes > maxResultBytes(config))
    throw new UsageError(
      `the export has about ${mib} MiB, but your node accepts results of up to ${Math.floor(maxResultBytes(config) / MIB)} MiB`,
      `raise the limit on your node and on the provider: ${setting}`
    )
  return bytes > DEFAULT_RESULT_BYTES
    ? [`the export is lost unless the provider has raised its limit for results: ${setting}`]
    : []
}

async function checkGgufSupport(model: KnownModel, converter: string): Promise<void> {
  const config = modelConfigIn(model, 'config.json')
  const textConfig = Object(config['text_config']) as Record<string, unknown>
  const architectures = [config['architectures'], textConfig['architectures']]
    .flat()
    .filter((name) => typeof name === 'string')
  const converterSource = await readFile(join(converter, 'conversion/__init__.py'), 'utf8')
  if (!architectures.some((name) => converterSource.includes(`"${name}":`)))
    throw new UsageError(
      `--export gguf: llama.cpp does not support the architecture ${plain(architectures[0] ?? `of ${model.repository}`)}`,
      'use --export merged'
    )
}

function converterMib(model: KnownModel | undefined): number {
  const shape = model && shapeOf(model)
  return CONVERTER_MIB + (shape ? Math.ceil((CONVERTER_BYTES_PER_WEIGHT * shape.vocabulary * shape.hidden) / MIB) : 0)
}
