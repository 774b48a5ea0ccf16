/**
 * `prompt_ms`: the time from running `swarm job exec JOB` in a terminal until a shell prompt appears in the running
 * job.
 */
import { spawn } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { findEnvironment } from '../../../node/lease/environment/environment.ts'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { cliMain, testnetEnvironment } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { startBenchTestnet, submit, waitUntilIdle } from '../bench-testnet.ts'

const ROUNDS = 9
/** How long to wait for an idle machine before each round. */
const IDLE_WAIT_MS = 3000

/** Python code that runs a command in a pseudo-terminal connected to stdin and stdout. */
const PTY_SCRIPT = 'import pty, sys; pty.spawn(sys.argv[1:])'
const PROMPT_TIMEOUT_MS = 30_000

/** Runs a command in a terminal until a prompt appears there. */
async function runUntilPrompt(command: readonly string[], env: NodeJS.ProcessEnv): Promise<void> {
  const signal = AbortSignal.timeout(PROMPT_TIMEOUT_MS)
  const child = spawn('python3', ['-c', PTY_SCRIPT, ...command], { env, stdio: ['pipe', 'pipe', 'inherit'], signal })
  child.on('error', () => {})
  let output = ''
  for await (const text of child.stdout.setEncoding('utf8')) {
    output += String(text)
    if (output.includes('$ ')) return void child.kill()
  }
  throw new Error(`no shell prompt; output: ${output}`)
}

export const bench: Bench = {
  measurements: [{ name: 'prompt_ms', unit: 'ms', goal: 1000, better: 'less' }],
  missing: async () => {
    if ((await findEnvironment()) === undefined) return 'the managed Python environment: npm run setup'
    return (await unavailableReason()) || undefined
  },
  run: async (report) => {
    const benchNet = await startBenchTestnet({ providers: 1, cpus: 2, memoryMib: 1024 })
    try {
      const dir = join(benchNet.folder, 'program')
      mkdirSync(dir)
      const job = await submit(benchNet, { nodes: 1, ray: 'none', dir, command: ['sleep', '1000'] })
      await benchNet.events.until('the program', job, (events) =>
        events.find(({ event }) => event === 'program:running')
      )
      const env = testnetEnvironment(benchNet.requester.env)
      const runs: number[] = []
      for (let round = 0; round <= ROUNDS; round++) {
        await waitUntilIdle(benchNet, AbortSignal.timeout(IDLE_WAIT_MS)).catch(() => {})
        const startMs = performance.now()
        await runUntilPrompt([process.execPath, cliMain, 'job', 'exec', job], env)
        const ms = performance.now() - startMs
        report(`${round === 0 ? 'warm-up' : `run ${round} of ${ROUNDS}`}: ${ms.toFixed(0)} ms`)
        // The first round is a warm-up that compiles the code.
        if (round > 0) runs.push(ms)
      }
      return { prompt_ms: runs }
    } finally {
      await benchNet.down()
    }
  }
}
