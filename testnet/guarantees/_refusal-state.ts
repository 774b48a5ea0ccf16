/** All that a refusal must leave as it is: every file and directory, and every answer of the running node. */
import { hash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { OPERATIONS } from '../../node/app/http/operations.ts'
import type { Fixture } from './_refusal-fixture.ts'

/** Logs, databases, whose content the node's answers show, and the directory for the locks of `swarm dev`. */
const UNCOMPARED_FILES = /^data\/(?:store|events|peers|dev-sync$)/

const UNCOMPARED_ROUTES: Readonly<Record<string, string>> = {
  '/v1/events': 'it never ends',
  '/v1/metrics': 'it counts requests',
  '/v1/machines': 'it has the time of each contact',
  '/v1/queue': 'it has the current time',
  '/v1/providers/quote': 'it waits for providers, which are down here',
  '/v1/provider/usage': 'it measures the machine',
  '/openapi.json': 'it is constant'
}

/** Fields that change by themselves. */
const MEASURED = /^\/v1\/(?:status\.(?:joining|reach|alerts)|(?:studies\.studies|services\.services)\.\d+\.version)/

/** A line for each value. */
export async function stateOf({ dir, request }: Fixture): Promise<Set<string>> {
  const lines: string[] = []
  for (const operation of Object.keys(OPERATIONS)) {
    const [method, path = ''] = operation.split(' ')
    if (method !== 'GET' || path.includes(':') || path in UNCOMPARED_ROUTES) continue
    const response = await request(method, path)
    const text = await response.text()
    if (response.headers.get('content-type')?.includes('json')) lines.push(...linesOf(path, JSON.parse(text)))
    else lines.push(...text.split('\n').map((line) => `${path}: ${line}`))
  }
  for (const entry of readdirSync(dir, { recursive: true, withFileTypes: true })) {
    const file = join(entry.parentPath, entry.name)
    const path = relative(dir, file)
    if (!UNCOMPARED_FILES.test(path))
      lines.push(entry.isFile() ? `${path}: ${hash('sha256', readFileSync(file))}` : path)
  }
  return new Set(lines.filter((line) => !MEASURED.test(line)))
}

function linesOf(path: string, value: unknown): string[] {
  if (typeof value !== 'object' || value === null) return [`${path}: ${JSON.stringify(value)}`]
  return Object.entries(value).flatMap(([key, each]) => linesOf(`${path}.${key}`, each))
}

export function changes(before: Set<string>, after: Set<string>): string[] {
  const removed = [...before].filter((line) => !after.has(line)).map((line) => `was ${line}`)
  const added = [...after].filter((line) => !before.has(line)).map((line) => `is  ${line}`)
  return [...removed, ...added]
}
