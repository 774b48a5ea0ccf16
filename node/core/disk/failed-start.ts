/** Remembers why the last start of a node failed, for `swarm doctor`. Only a start in the background has a log. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { readJsonSync } from '../text/json.ts'
import { replaceFileSync } from './replace-file.ts'

export interface FailedStart {
  code: string
  message: string
}

function noteIn(dataDir: string): string {
  return join(dataDir, 'failed-start.json')
}

/** Undefined if the last start succeeded. */
export function failedStart(dataDir: string): FailedStart | undefined {
  const { code = '', message } = readJsonSync<Partial<FailedStart>>(noteIn(dataDir)) ?? {}
  return typeof message === 'string' ? { code: String(code), message } : undefined
}

/** Waits for a start, and notes how it ended. */
export async function noteStart<T>(dataDir: string, starting: Promise<T>): Promise<T> {
  let failure: NodeJS.ErrnoException | undefined
  try {
    return await starting
  } catch (error) {
    failure = error as NodeJS.ErrnoException
    throw error
  } finally {
    note(dataDir, failure)
  }
}

function note(dataDir: string, failure: NodeJS.ErrnoException | undefined): void {
  // The directory belongs to another node, which has started.
  if (failure?.code === 'ERR_STORE_LOCKED') return
  try {
    if (failure === undefined) rmSync(noteIn(dataDir), { force: true })
    else replaceFileSync(noteIn(dataDir), JSON.stringify({ code: failure.code, message: failure.message }))
  } catch {
    // The doctor finds a directory that cannot be written by itself.
  }
}
