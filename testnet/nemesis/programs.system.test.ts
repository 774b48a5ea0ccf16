/** The trials' independent answer: without Swarm, these programs are right after `kill -9` and a rerun. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import test from 'ava'
import { execa } from 'execa'
import { TIMEOUT_MS } from '../local/_running.ts'
import { until } from '../local/process.ts'
import { type Program, PROGRAMS, writeProject } from './_programs.ts'
import { errorsIn } from './_verdict.ts'

/** How long each killed run goes on after its report. Steps take no time, so the kill hits any of their operations. */
const KILL_AFTER_MS = [0, 1, 2, 3, 5]
const COUNT = 600

async function freePort(): Promise<number> {
  await using server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  return (server.address() as AddressInfo).port
}

/** Starts each rank in its own directory and process group. */
async function start({ command }: Program, dirs: string[]) {
  const address = { MASTER_ADDR: '127.0.0.1', MASTER_PORT: String(await freePort()) }
  const env = { ...address, NEMESIS_COUNT: String(COUNT), NEMESIS_STEP_S: '0', SWARM_OUTPUT: '.' }
  return dirs.map((cwd, rank) =>
    execa('python3', command.slice(1), {
      cwd,
      env: { ...env, NODE_RANK: String(rank) },
      killDescendants: true,
      timeout: TIMEOUT_MS
    })
  )
}

async function runAndKill(program: Program, dirs: string[], report: string, afterMs: number): Promise<void> {
  const ranks = await start(program, dirs)
  const ended = Promise.allSettled(ranks)
  let output = ''
  ranks[0]!.stdout.on('data', (data) => (output += data))
  try {
    await Promise.race([until(`'${report}'`, () => output.includes(report), TIMEOUT_MS, 1), ...ranks])
    await delay(afterMs)
  } finally {
    for (const rank of ranks) rank.kill('SIGKILL')
    await ended
  }
}

const isLocal = ({ requirements, usesRay, isWrongLocally, flags }: Program): boolean =>
  !requirements && !usesRay && !isWrongLocally && !flags.includes('--shared=parts')

for (const [name, whole] of Object.entries<Program>(PROGRAMS).filter(([, program]) => isLocal(program)))
  test.serial(`${name} has each ID once after kill -9 and a local rerun`, async (t) => {
    const program = { ...whole, count: COUNT }
    const root = mkdtempSync(join(tmpdir(), 'nemesis-local-'))
    t.teardown(() => rmSync(root, { recursive: true }))
    const dirs = Array.from({ length: program.nodes }, (_, rank) => join(root, String(rank)))
    for (const dir of dirs) writeProject(dir, program)
    // Only the first run is sure to have steps left before its last one.
    for (const [run, afterMs] of KILL_AFTER_MS.entries())
      await runAndKill(program, dirs, run === 0 ? 'nemesis: done' : 'nemesis: from', afterMs)
    writeFileSync(join(dirs[0]!, 'go'), '')
    const [lead] = await Promise.all(await start(program, dirs))
    t.regex(lead!.stdout, /nemesis: from [1-9]/)
    t.deepEqual(errorsIn(root, program), [])
  })
