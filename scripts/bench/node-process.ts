/** Starts real nodes for benchmarks: `swarm start` on loopback, each with its own data directory. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { SWARM, testnetEnvironment } from '../../testnet/local/process.ts'

export interface NodeOptions {
  dataDir: string
  /** Extra flags for `swarm start`. */
  flags?: string[]
}

/** A started node. */
export interface NodeProcess {
  child: ChildProcess
  /** Time from the start of the process until the node reports that it is ready. */
  readyMs: number
  /** Stops the node with SIGINT, and waits for it to exit. */
  stop: () => Promise<void>
}

/** Starts a node and waits until it is ready. Rejects with the tail of its output if it exits first. */
export async function startNode({ dataDir, flags = [] }: NodeOptions): Promise<NodeProcess> {
  const args = [
    'start',
    '--data-dir',
    dataDir,
    '--listen',
    '/ip4/127.0.0.1/tcp/0',
    '--no-mdns',
    '--profile',
    'testnet',
    ...flags
  ]
  const started = performance.now()
  const child = spawn(SWARM, args, {
    env: testnetEnvironment({}),
    stdio: ['ignore', 'pipe', 'pipe', 'ipc']
  })
  let output = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream?.setEncoding('utf8').on('data', (text: string) => {
      output = (output + text).slice(-4000)
    })
  }
  const ended = once(child, 'exit')
  const first = await Promise.race([once(child, 'message').then(() => 'ready'), ended.then(() => 'ended')])
  const readyMs = performance.now() - started
  if (first === 'ended') throw new Error(`\`swarm start\` exited before it was ready:\n${output}`)
  return { child, readyMs, stop: () => stop(child, ended) }
}

async function stop(child: ChildProcess, ended: Promise<unknown>): Promise<void> {
  child.kill('SIGINT')
  // A node takes up to ten seconds to end its leases. Kill one that takes longer, so that the benchmark can continue.
  const kill = setTimeout(() => child.kill('SIGKILL'), 15_000)
  await ended
  clearTimeout(kill)
}

/** Makes temporary folders for nodes. `remove` deletes them. */
export function tempFolders(): { folder: (name: string) => string; remove: () => void } {
  const base = mkdtempSync(join(tmpdir(), 'swarm-bench-'))
  return { folder: (name) => join(base, name), remove: () => rmSync(base, { recursive: true, force: true }) }
}
