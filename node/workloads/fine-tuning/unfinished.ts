/** Reads `unfinished.json`, which marks the adapter of a fine-tuning job that was stopped early. */
import { lstatSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as z from 'zod'
import { tryParseJson } from '../../core/text/json.ts'

const MAX_JSON_BYTES = 65_536
const UnfinishedSchema = z.object({ step: z.int().positive(), total_steps: z.int().positive() })
export type Unfinished = z.infer<typeof UnfinishedSchema>

/** Undefined for a finished adapter. */
export function readUnfinished(adapter: string): Unfinished | undefined {
  return UnfinishedSchema.safeParse(readSmallJson(join(adapter, 'unfinished.json'))).data
}

export function unfinishedText({ step, total_steps }: Unfinished): string {
  return `the adapter is unfinished: training stopped after step ${step} of ${total_steps}`
}

/** Reads an untrusted file from a provider. Returns undefined unless it is a small regular file with valid JSON. */
export function readSmallJson(file: string): unknown {
  try {
    const info = lstatSync(file)
    return info.isFile() && info.size <= MAX_JSON_BYTES ? tryParseJson(readFileSync(file, 'utf8')) : undefined
  } catch {
    return undefined
  }
}
