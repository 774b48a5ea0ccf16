/** Runs real libp2p in virtual time. Each run uses a child process, in which the clock and randomness are replaced. */
import { spawn } from 'node:child_process'
import { availableMemory } from 'node:process'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { nodeCount, type Scenario } from '../sim/scenario/scenario.ts'
import { toJson } from './json.ts'
import { VirtualError, type VirtualOptions, type VirtualResult } from './result.ts'

/** Memory per node. Runs with 10, 25 and 60 nodes used 14 to 17 MB per node. */
const NODE_BYTES = 20e6
/** Memory for the process itself. */
const PROCESS_BYTES = 150e6

/** The run request that the child process reads from stdin. */
export interface VirtualJob {
  scenario: Scenario
  seed: number
  options: Omit<VirtualOptions, 'onProgress'>
}

/** What the child process writes to stdout, as lines of JSON. */
export type VirtualLine = { nowMs: number; endMs: number; cpuMs: number } | { result: VirtualResult }

/**
 * Runs a scenario of 2 to about 150 nodes. 60 nodes take about half a minute to start. The same scenario and seed
 * always give the same result, however busy the machine is.
 * @throws VirtualError if the run would not fit into memory, or if the child process fails
 */
export async function runVirtual(
  scenario: Scenario,
  seed: number,
  options: VirtualOptions = {}
): Promise<VirtualResult> {
  checkMemory(nodeCount(scenario))
  const { onProgress, ...childOptions } = options
  const flags = ['--no-warnings', '--max-old-space-size=6144', '--max-semi-space-size=64']
  const child = spawn(process.execPath, [...flags, fileURLToPath(new URL('main.ts', import.meta.url))], {
    // Otherwise libp2p's logger checks for each stream whether stderr is a terminal, which costs time.
    env: { ...process.env, DEBUG_COLORS: 'no' },
    stdio: ['pipe', 'pipe', 'pipe']
  })
  const job: VirtualJob = { scenario, seed, options: childOptions }
  child.stdin.end(toJson(job))
  let stderrTail = ''
  child.stderr.setEncoding('utf8').on('data', (chunk: string) => (stderrTail = `${stderrTail}${chunk}`.slice(-4_000)))
  const exitCode = new Promise<number | null>((resolve, reject) => child.on('close', resolve).on('error', reject))
  let result: VirtualResult | undefined
  for await (const text of createInterface({ input: child.stdout })) {
    const line = JSON.parse(text) as VirtualLine
    if ('result' in line) ({ result } = line)
    else onProgress?.(line.nowMs, line.endMs, line.cpuMs)
  }
  const code = await exitCode
  if (result !== undefined) return result
  throw new VirtualError(`libp2p in virtual time ended with code ${code} and no result: ${stderrTail.trim()}`)
}

function checkMemory(nodes: number): void {
  const needed = PROCESS_BYTES + nodes * NODE_BYTES
  const free = availableMemory()
  if (needed <= free) return
  const gb = (bytes: number): string => `${(bytes / 1e9).toFixed(1)} GB`
  throw new VirtualError(
    `${nodes} real nodes take about ${gb(needed)} of memory and ${gb(free)} are free; use fewer nodes, or level S`
  )
}
