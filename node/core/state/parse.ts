import type * as z from 'zod'
import { decodeText } from '../disk/text-file.ts'

/**
 * The JSON of a state file, or undefined if it is damaged. The schema only checks it, so fields that a newer release
 * wrote are kept.
 */
export function parseState<T>(bytes: Buffer, schema: z.ZodType): T | undefined {
  try {
    const value: unknown = JSON.parse(decodeText(bytes, ''))
    return schema.safeParse(value).success ? (value as T) : undefined
  } catch {
    return undefined
  }
}
