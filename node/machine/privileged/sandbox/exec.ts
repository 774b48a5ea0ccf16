/**
 * Starts another program in a running sandbox. It has the same namespaces, cgroups and user as the first, and an
 * environment of its own.
 */
import { closeSync } from 'node:fs'
import { PassThrough } from 'node:stream'
import { IMAGE_ROOT } from '../mounts/attach.ts'
import type { ProcessGroups } from '../cgroup.ts'
import { enter, sandboxProcess, type StartedProgram } from './child.ts'
import { PrivilegedError } from '../error.ts'
import type { Names } from '../names.ts'
import { isEnding } from '../host/process-table.ts'
import type { InputPipe } from './input-pipe.ts'
import { type LogPipe, openLogPipes } from './log-pipe.ts'
import type { Sandbox } from './sandbox.ts'
import type { ExecSpec, SandboxProcess } from '../verbs.ts'

/**
 * Starts a program in a running sandbox, and resolves once it has read its environment. If the sandbox's shutdown kills
 * the program, `exited` resolves after the sandbox's own, so a caller that awaits both knows where the signal came
 * from.
 */
export async function execIn(
  names: Names,
  uid: number,
  { init, program: firstProgram, process: firstProcess, groups }: Sandbox,
  spec: ExecSpec,
  cgroups: ProcessGroups,
  inputPipe: InputPipe
): Promise<SandboxProcess> {
  const sandboxEndedError = (cause?: unknown): PrivilegedError =>
    new PrivilegedError('no-sandbox', `the sandbox of job ${names.name} has ended`, cause)
  // Check the first program too: the sandbox's init outlives it briefly, and then everything else is killed.
  const isShuttingDown = (): boolean => firstProgram === undefined || isEnding(firstProgram) || isEnding(init)
  if (isShuttingDown()) throw sandboxEndedError()
  const { stdout, stderr = stdout === 'pipe' ? 'ignore' : stdout } = spec
  const logs = stdout === 'pipe' ? [] : [stdout, stderr].filter((file) => file !== 'ignore')
  let pipes = new Map<string, LogPipe>()
  let started: StartedProgram
  try {
    // Outputs with the same log share a pipe, which keeps their order.
    pipes = await openLogPipes(logs, names.folder, uid)
    started = await enter(cgroups, names, init, {
      ...spec,
      uid,
      groups,
      root: spec.inImage === true ? IMAGE_ROOT : '/',
      stdout: pipes.get(stdout)?.input ?? stdout,
      stderr: pipes.get(stderr)?.input ?? stderr
    })
  } catch (error) {
    throw isShuttingDown() ? sandboxEndedError(error) : error
  } finally {
    for (const { input, flush } of pipes.values()) {
      closeSync(input)
      flush()
    }
  }
  const running = sandboxProcess(started, started.program())
  const stdin = spec.stdin === 'pipe' ? (inputPipe.open(started.child) ?? new PassThrough().resume()) : running.stdin
  const exited = running.exited.then(async (status) => {
    if (status.signal === 'SIGKILL' && isEnding(init)) await firstProcess.exited
    const isLogComplete = [...pipes.values()].map(({ flush }) => flush()).every(Boolean)
    // A program whose output was lost has not succeeded.
    return isLogComplete || status.code !== 0 ? status : { ...status, code: null, signal: 'SIGPIPE' as const }
  })
  return { ...running, stdin, exited }
}
