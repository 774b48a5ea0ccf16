/** Takes what a fine-tuning program has written. It comes from a provider, so nothing of it is believed or passed on unseen. */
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
  // A service's own program may mean something else by it.
  examples: ExampleCountsSchema.optional().catch(undefined),
  metrics: z
    .array(z.object({ step: z.number().int().nonnegative(), train_loss: Loss.optional(), valid_loss: Loss.optional() }))
    .default([])
})
export type TrainingResult = z.infer<typeof ResultSchema>

const MAX_RESULT_BYTES = 64 * 1024 * 1024
/** Other formats can contain programs, which an engine might run. */
const OF_ADAPTERS = /^[A-Za-z0-9._-]+\.(?:json|safetensors|gguf)$/
const WEIGHTS = /\.(?:safetensors|gguf)$/
const MAX_CHECKPOINTS = 16

/** The downloaded output that has the adapter. In a split, only rank 0 writes one. */
export function adapterOutput({ providers }: Pick<JobResult, 'providers'>): string | undefined {
  return providers.find(({ missing, folder }) => !missing && folder !== '' && existsSync(join(folder, 'adapter')))
    ?.folder
}

/** @throws Error that says what is wrong */
export async function readResult(output: string): Promise<TrainingResult> {
  const file = join(output, 'result.json')
  const info = await lstat(file).catch(() => undefined)
  if (info?.isFile() !== true) return { metrics: [] }
  if (info.size > MAX_RESULT_BYTES) throw new Error('its result.json is too large')
  const parsed = ResultSchema.safeParse(await json(file))
  if (!parsed.success) throw new Error(`its result.json is invalid: ${z.prettifyError(parsed.error)}`)
  return parsed.data
}

async function json(file: string): Promise<unknown> {
  try {
    return JSON.parse(await readFile(file, 'utf8'))
  } catch (cause) {
    throw new Error('its result.json is not valid JSON', { cause })
  }
}

/** Copies an adapter's files. Resolves with false if there are none, or no weights: those can be too large to come back. */
export async function takeAdapter(from: string, into: string): Promise<boolean> {
  const entries = await readdir(from, { withFileTypes: true }).catch(() => [])
  const files = entries.filter((entry) => entry.isFile() && OF_ADAPTERS.test(entry.name))
  if (!files.some(({ name }) => WEIGHTS.test(name))) return false
  await makeFolder(into, 0o700)
  for (const { name } of files) await copyFile(join(from, name), join(into, name))
  await syncTree(into)
  return true
}

/** The steps after which the program has kept an adapter besides the last one. */
export async function stepsOf(output: string): Promise<number[]> {
  const names = await readdir(join(output, 'checkpoints')).catch(() => [])
  const steps = names.filter((name) => /^\d{1,15}$/.test(name)).map(Number)
  return steps.sort((a, b) => a - b).slice(-MAX_CHECKPOINTS)
}

/** The metrics of all steps, as OpenAI's API gives them in a result file. */
export function csvOf({ metrics }: TrainingResult): string {
  const rows = metrics.map(({ step, train_loss, valid_loss }) => [step, train_loss ?? '', valid_loss ?? ''].join(','))
  return ['step,train_loss,valid_loss', ...rows, ''].join('\n')
}
