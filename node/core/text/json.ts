/** Non-throwing helpers for JSON that may be corrupt, truncated or untrusted. */
import { readFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'

/** Parses JSON. Returns undefined if it is invalid. */
export function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

/** Parses a JSON object or array. Returns undefined for anything else. */
export function tryParseJsonObject(json: string | Uint8Array): Record<string, unknown> | undefined {
  const value = tryParseJson(typeof json === 'string' ? json : Buffer.from(json).toString('utf8'))
  return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : undefined
}

/** Returns the value if it is a string, and '' otherwise. */
export function stringOrEmpty(value: unknown): string {
  return typeof value === 'string' ? value : ''
}

/** Reads a JSON file that Swarm wrote, without validating it. Returns undefined if it is missing or corrupt. */
export async function readJson<T>(file: string): Promise<T | undefined> {
  return tryParseJson(await readFile(file, 'utf8').catch(() => '')) as T | undefined
}

/** The synchronous version of `readJson`. */
export function readJsonSync<T>(file: string): T | undefined {
  try {
    return JSON.parse(readFileSync(file, 'utf8')) as T
  } catch {
    return undefined
  }
}
