/**
 * Records why a node's last start failed, for `swarm doctor`. The log is not enough, since only background starts have
 * one.
 */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { readJsonSync } from '../text/json.ts'
import { replaceFileSync } from './replace-file.ts'

export interface FailedStart {
  code: string
  message: string
}

function recordFile(dataDir: string): string {
  return join(dataDir, 'failed-start.json')
}

/** Undefined if the last start succeeded. */
export function failedStart(dataDir: string): FailedStart | undefined {
  const { code = '', message } = readJsonSync<Partial<FailedStart>>(recordFile(dataDir)) ?? {}
  return typeof message === 'string' ? { code: String(code), message } : undefined
}

/** Awaits a node's startup, and records or clears its failure. */
export async function recordStartOutcome<T>(dataDir: string, starting: Promise<T>): Promise<T> {
  let failure: NodeJS.ErrnoException | undefined
  try {
    return await starting
  } catch (error) {
    failure = error as NodeJS.ErrnoException
    throw error
  } finally {
    writeRecord(dataDir, failure)
  }
}

function writeRecord(dataDir: string, failure: NodeJS.ErrnoException | undefined): void {
  // Another node is already running in this directory, so leave its record alone.
  if (failure?.code === 'ERR_STORE_LOCKED') return
  try {
    if (failure === undefined) rmSync(recordFile(dataDir), { force: true })
    else replaceFileSync(recordFile(dataDir), JSON.stringify({ code: failure.code, message: failure.message }))
  } catch {
    // `swarm doctor` detects an unwritable directory on its own.
  }
}
