/**
 * The process that runs real libp2p in virtual time. It reads a `VirtualJob` from stdin and writes `VirtualLine`s to
 * stdout.
 */
import { text } from 'node:stream/consumers'
import { VirtualClock } from './clock.ts'
import { fromJson } from './json.ts'
import { seedRandomness } from './randomness.ts'
import type { VirtualJob, VirtualLine } from './run.ts'

const job = fromJson(await text(process.stdin)) as VirtualJob
const send = (line: VirtualLine): void => void process.stdout.write(`${JSON.stringify(line)}\n`)
// libp2p creates an error whenever it cancels a wait, and capturing their stack traces would dominate the run time.
Error.stackTraceLimit = 0
seedRandomness(job.seed)
const clock = VirtualClock.install()
const { simulateVirtual } = await import('./simulate.ts')
const onProgress = (nowMs: number, endMs: number, cpuMs: number): void => send({ nowMs, endMs, cpuMs })
const result = await simulateVirtual(job.scenario, job.seed, clock, { ...job.options, onProgress })
process.stdout.write(`${JSON.stringify({ result })}\n`, () => process.exit(0))
