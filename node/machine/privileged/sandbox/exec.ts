/**
 * Starts another program in a running sandbox. It has the same namespaces, cgroups and user as the first, and an
 * environment of its own.
 */
import { closeSync } from 'node:fs'
import { IMAGE_ROOT } from '../mounts/attach.ts'
import type { ProcessGroups } from '../cgroup.ts'
import { enter, sandboxProcess, type Started } from './child.ts'
import { PrivilegedError } from '../error.ts'
import type { Names } from '../names.ts'
import { isEnding } from '../host/process-table.ts'
import { type LogPipe, openLogPipes } from './log-pipe.ts'
import type { Sandbox } from './sandbox.ts'
import type { ExecSpec, SandboxProcess } from '../verbs.ts'

/**
 * Starts a program in a running sandbox, and resolves once it has its environment. If the end of the sandbox kills the
 * program, `exited` resolves after the sandbox's own: whoever waits for both then knows where the signal came from.
 */
export async function execIn(
  names: Names,
  uid: number,
  { init, program: firstProgram, process: first, groups }: Sandbox,
  spec: ExecSpec,
  cgroups: ProcessGroups
): Promise<SandboxProcess> {
  const ended = (cause?: unknown): PrivilegedError =>
    new PrivilegedError('no-sandbox', `the sandbox of job ${names.name} has ended`, cause)
  // The sandbox's first process lives on for a moment after its program has ended, and then everything else is killed.
  const isOver = (): boolean => firstProgram === undefined || isEnding(firstProgram) || isEnding(init)
  if (isOver()) throw ended()
  const { stdout, stderr = stdout === 'pipe' ? 'ignore' : stdout } = spec
  const logs = stdout === 'pipe' ? [] : [stdout, stderr].filter((file) => file !== 'ignore')
  let pipes = new Map<string, LogPipe>()
  let started: Started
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
    throw isOver() ? ended(error) : error
  } finally {
    for (const { input, flush } of pipes.values()) {
      closeSync(input)
      flush()
    }
  }
  const running = sandboxProcess(started, started.program())
  const exited = running.exited.then(async (end) => {
    if (end.signal === 'SIGKILL' && isEnding(init)) await first.exited
    const isLogWhole = [...pipes.values()].map(({ flush }) => flush()).every(Boolean)
    // A program whose output was lost has not succeeded.
    return isLogWhole || end.code !== 0 ? end : { ...end, code: null, signal: 'SIGPIPE' as const }
  })
  return { ...running, exited }
}
