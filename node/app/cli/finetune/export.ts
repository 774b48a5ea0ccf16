/** `swarm finetune --export`: refuses what cannot be exported, and gives the job what `tuning/export.py` needs. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Config } from '../../../core/config/index.ts'
import { type KnownModel, objectIn } from '../../../files/models/known-model.ts'
import { DEFAULT_RESULT_BYTES, maxResultBytes } from '../../../files/result-limit.ts'
import { shapeOf } from '../../../workloads/fine-tuning/model-shape.ts'
import { UsageError } from '../../command/errors.ts'
import { PROGRAMS } from '../../engines/engine.ts'
import { type Progress, llamaConverter } from '../../engines/llama-converter.ts'
import { mergeableFiles } from '../../engines/mergeable.ts'
import { plain, shellWord } from '../../format/text.ts'
import { memoryMib } from '../../submit/job/values.ts'
import { exportsOf, type FinetuneFlags } from '../../engines/training/flags.ts'
import type { Training } from '../../engines/training/request.ts'

/** The converter needs it for tokenizers such as Gemma's. */
const SENTENCEPIECE = 'sentencepiece==0.2.3'
/** The converter is a second process with torch, and holds up to three 32-bit copies of the largest tensor. */
const CONVERTER_MIB = 1024
const CONVERTER_BYTES_PER_WEIGHT = 12
/** For the adapter, its checkpoints and the tokenizer. */
const OTHER_RESULTS_SHARE = 0.05
const MIB = 2 ** 20

interface Context extends Progress {
  typed: FinetuneFlags
  /** Its metadata, if the hub responded. */
  model: KnownModel | undefined
  config: Pick<Config, 'maxResultMib' | 'maxArchiveMib'>
  env: NodeJS.ProcessEnv
}

/** The program checks the rest before it trains: tensor names, the tokenizer and disk space. @throws UsageError */
export async function withExport<Job extends Pick<Training, 'flags' | 'warnings'>>(
  training: Job,
  { typed, model, config, env, ...progress }: Context
): Promise<Job> {
  const formats = exportsOf(typed)
  if (formats.length === 0) return training
  const warnings = [...training.warnings, ...(model === undefined ? [] : checkSize(model, formats.length, config))]
  const data = [...(training.flags.data ?? []), `export-merge=${join(PROGRAMS, 'lora_merge.py')}`]
  const flags = { ...training.flags, data }
  if (formats.includes('gguf')) {
    const converter = await llamaConverter(env, progress)
    if (model !== undefined) await refuseUnconvertible(model, converter)
    data.push(`export-converter=${converter}`)
    flags.with = [...new Set([flags.with ?? [], SENTENCEPIECE].flat())]
    if (typed.memory === undefined && flags.memory !== undefined)
      flags.memory = `${memoryMib('--memory', flags.memory) + converterMib(model)}MiB`
  }
  return { ...training, flags, warnings }
}

/** What to do with the exports in a job's results. */
export function exportLines(typed: FinetuneFlags, folder: string): string[] {
  const lines = {
    merged: `→ load it with transformers: ${shellWord(join(folder, 'merged'))}`,
    gguf: `→ add it to Ollama: ollama create tuned -f ${shellWord(join(folder, 'gguf/Modelfile'))}`
  }
  return exportsOf(typed).map((format) => lines[format])
}

/** Returns warnings. */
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

async function refuseUnconvertible(model: KnownModel, converter: string): Promise<void> {
  const config = objectIn(model, 'config.json')
  const text = Object(config['text_config']) as Record<string, unknown>
  const names = [config['architectures'], text['architectures']].flat().filter((name) => typeof name === 'string')
  const known = await readFile(join(converter, 'conversion/__init__.py'), 'utf8')
  if (!names.some((name) => known.includes(`"${name}":`)))
    throw new UsageError(
      `--export gguf: llama.cpp does not support the architecture ${plain(names[0] ?? `of ${model.repository}`)}`,
      'use --export merged'
    )
}

function converterMib(model: KnownModel | undefined): number {
  const shape = model && shapeOf(model)
  return CONVERTER_MIB + (shape ? Math.ceil((CONVERTER_BYTES_PER_WEIGHT * shape.vocabulary * shape.hidden) / MIB) : 0)
}
