/** Runs uv on the requester's machine: the pinned one if this machine is set up as a provider, or else the user's. */
import { delimiter, join } from 'node:path'
import { findEnvironment } from '../../environment.ts'
import { reasonOf, whyNoUv } from '../../packages/uv.ts'

const TIMEOUT_MS = 5 * 60_000

export interface UvRun {
  cwd: string
  /** The user's environment variables. */
  env: NodeJS.ProcessEnv
  input?: string
}

/** `problem` is set if uv failed or is missing. It contains no URL. */
export async function runUv(
  args: readonly string[],
  { env, ...options }: UvRun
): Promise<{ stdout: string; stderr: string; problem?: string }> {
  const { execa } = await import('execa')
  const managedEnvironment = await findEnvironment()
  const bin =
    managedEnvironment === undefined || whyNoUv(managedEnvironment) !== undefined
      ? undefined
      : join(managedEnvironment.path, 'bin')
  const run = async (...path: Array<string | undefined>) =>
    await execa('uv', [...args, '--color=never', '--no-python-downloads'], {
      ...options,
      env: { ...env, PATH: path.filter(Boolean).join(delimiter), UV_NO_WRAP: '1', UV_FROZEN: '0', UV_LOCKED: '0' },
      extendEnv: false,
      timeout: TIMEOUT_MS,
      reject: false
    })
  // uv queries each Python on PATH for its version, which is slow with shims such as pyenv's. So put a real Python
  // first.
  const python = managedEnvironment && bin && join(managedEnvironment.basePrefix, 'bin')
  let result = await run(bin, python, env['PATH'])
  if (result.stderr?.includes('Required uv version')) result = await run(env['PATH'], bin)
  const { stdout = '', stderr = '' } = result
  if (!result.failed) return { stdout, stderr }
  return {
    stdout,
    stderr,
    problem: result.code === 'ENOENT' ? 'this machine needs uv: pip install uv' : reasonOf(stderr)
  }
}
