/** Reads a fine-tuning program's output. It comes from a provider, so all of it is untrusted and validated. */
import { existsSync } from 'node:fs'
import { copyFile, lstat, readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import { makeFolder } from '../../core/disk/folder.ts'
import { syncTree } from '../../core/disk/sync.ts'
import type { JobResult } from '../../jobs/job.ts'
import { ExampleCountsSchema } from './example-counts.ts'

const Loss = z.number().nullable()
const ResultSchema = z.object({
  n_epochs: z.number().int().positive().optional(),
  batch_size: z.number().int().positive().optional(),
  trained_tokens: z.number().int().nonnegative().optional(),
  // A service's custom training program may use this key for something else, so an invalid value is ignored.
  examples: ExampleCountsSchema.optional().catch(undefined),
  metrics: z
    .array(z.object({ step: z.number().int().nonnegative(), train_loss: Loss.optional(), valid_loss: Loss.optional() }))
    .default([])
})
export type TrainingResult = z.infer<typeof ResultSchema>

const MAX_RESULT_BYTES = 64 * 1024 * 1024
/** The allowed adapter files. Other formats can contain code, which an engine might run. */
const ADAPTER_FILE_PATTERN = /^[A-Za-z0-9._-]+\.(?:json|safetensors|gguf)$/
const WEIGHTS_FILE_PATTERN = /\.(?:safetensors|gguf)$/
const MAX_CHECKPOINTS = 16

/** The downloaded output directory that contains the adapter. In split training, only rank 0 writes one. */
export function adapterOutput({ providers }: Pick<JobResult, 'providers'>): string | undefined {
  return providers.find(({ missing, folder }) => !missing && folder !== '' && existsSync(join(folder, 'adapter')))
    ?.folder
}

/** @throws Error if `result.json` is too large or invalid */
export async function readResult(output: string): Promise<TrainingResult> {
  const file = join(output, 'result.json')
  const info = await lstat(file).catch(() => undefined)
  if (info?.isFile() !== true) return { metrics: [] }
  if (info.size > MAX_RESULT_BYTES) throw new Error('its result.json is too large')
  const parsed = ResultSchema.safeParse(await readResultJson(file))
  if (!parsed.success) throw new Error(`its result.json is invalid: ${z.prettifyError(parsed.error)}`)
  return parsed.data
}

async function readResultJson(file: string): Promise<unknown> {
  try {
    return JSON.parse(await readFile(file, 'utf8'))
  } catch (cause) {
    throw new Error('its result.json is not valid JSON', { cause })
  }
}

/**
 * Copies an adapter's files. Resolves with false if there are no weights, for example because they were too large to
 * download.
 */
export async function copyAdapter(from: string, into: string): Promise<boolean> {
  const entries = await readdir(from, { withFileTypes: true }).catch(() => [])
  const files = entries.filter((entry) => entry.isFile() && ADAPTER_FILE_PATTERN.test(entry.name))
  if (!files.some(({ name }) => WEIGHTS_FILE_PATTERN.test(name))) return false
  await makeFolder(into, 0o700)
  for (const { name } of files) await copyFile(join(from, name), join(into, name))
  await syncTree(into)
  return true
}

/** The training steps at which the program saved an intermediate checkpoint. */
export async function stepsOf(output: string): Promise<number[]> {
  const names = await readdir(join(output, 'checkpoints')).catch(() => [])
  const steps = names.filter((name) => /^\d{1,15}$/.test(name)).map(Number)
  return steps.sort((a, b) => a - b).slice(-MAX_CHECKPOINTS)
}

/** The metrics of all steps, in the CSV format of OpenAI's result files. */
export function csvOf({ metrics }: TrainingResult): string {
  const rows = metrics.map(({ step, train_loss, valid_loss }) => [step, train_loss ?? '', valid_loss ?? ''].join(','))
  return ['step,train_loss,valid_loss', ...rows, ''].join('\n')
}
