/** `prompt_ms`: from `swarm job exec JOB` in a terminal to the prompt of a shell in the running job. */
import { spawn } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { findEnvironment } from '../../../node/lease/environment/environment.ts'
import { whyNot } from '../../../node/machine/privileged/_lab.ts'
import { cliMain, testnetEnvironment } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { startBenchTestnet, submit, waitUntilIdle } from '../bench-testnet.ts'

const ROUNDS = 9
/** How long to wait for an idle machine before each round. */
const IDLE_WAIT_MS = 3000

/** Runs a command in a terminal, whose keys and screen are standard input and output. */
const TERMINAL = 'import pty, sys; pty.spawn(sys.argv[1:])'
const PROMPT_LIMIT_MS = 30_000

/** Runs a command in a terminal until a prompt appears there. */
async function prompt(command: readonly string[], env: NodeJS.ProcessEnv): Promise<void> {
  const signal = AbortSignal.timeout(PROMPT_LIMIT_MS)
  const child = spawn('python3', ['-c', TERMINAL, ...command], { env, stdio: ['pipe', 'pipe', 'inherit'], signal })
  child.on('error', () => {})
  let seen = ''
  for await (const text of child.stdout.setEncoding('utf8')) {
    seen += String(text)
    if (seen.includes('$ ')) return void child.kill()
  }
  throw new Error(`no shell prompt; output: ${seen}`)
}

export const bench: Bench = {
  measurements: [{ name: 'prompt_ms', unit: 'ms', goal: 1000, better: 'less' }],
  missing: async () => {
    if ((await findEnvironment()) === undefined) return 'the managed Python environment: npm run setup'
    return (await whyNot()) || undefined
  },
  run: async (report) => {
    const world = await startBenchTestnet({ providers: 1, cpus: 2, memoryMib: 1024 })
    try {
      const dir = join(world.folder, 'program')
      mkdirSync(dir)
      const job = await submit(world, { nodes: 1, ray: 'none', dir, command: ['sleep', '1000'] })
      await world.events.until('the program', job, (events) => events.find(({ event }) => event === 'program:running'))
      const env = testnetEnvironment(world.requester.env)
      const runs: number[] = []
      for (let round = 0; round <= ROUNDS; round++) {
        await waitUntilIdle(world, AbortSignal.timeout(IDLE_WAIT_MS)).catch(() => {})
        const startMs = performance.now()
        await prompt([process.execPath, cliMain, 'job', 'exec', job], env)
        const ms = performance.now() - startMs
        report(`${round === 0 ? 'warm-up' : `run ${round} of ${ROUNDS}`}: ${ms.toFixed(0)} ms`)
        // The first one compiles the code.
        if (round > 0) runs.push(ms)
      }
      return { prompt_ms: runs }
    } finally {
      await world.down()
    }
  }
}
