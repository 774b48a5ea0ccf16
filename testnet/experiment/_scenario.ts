/** Scenarios for tests, written as a user writes them. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { readSingleScenario } from './read.ts'

type Files = Record<string, string | Uint8Array>

/** Writes a scenario and its files into a new directory, and returns its path. */
export function scenarioFile(t: ExecutionContext, yaml: string, files: Files = {}): string {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-scenario-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  for (const [name, content] of Object.entries({ ...files, 's.yaml': `name: s\n${yaml}` }))
    writeFileSync(join(dir, name), content)
  return join(dir, 's.yaml')
}

/** Writes a scenario, and reads it as a single run does. */
export function scenarioOf(t: ExecutionContext, yaml: string, files: Files = {}, set: string[] = []) {
  return readSingleScenario(scenarioFile(t, yaml, files), set)
}
