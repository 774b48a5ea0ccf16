/**
 * Runs the tools that list GPUs: `nvidia-smi` and `amd-smi`. Their exit code says little: with one broken GPU they fail
 * and still list the others.
 */
import { execFile } from 'node:child_process'

/**
 * Timeout for one call. Without persistence mode the driver initializes every GPU on each call, which takes 1-3 s per
 * GPU.
 */
const TIMEOUT_MS = 60_000
/** `nvidia-smi -q -x` prints about 50 KB for each GPU. */
const MAX_OUTPUT_BYTES = 16 * 1024 * 1024
/** A shell's exit code for a program that exists but cannot be started. */
const CANNOT_EXECUTE = 126
/** In WSL the driver's tools are here. It is not on the path of `sudo`. */
export const WSL_FOLDER = '/usr/lib/wsl/lib'

export interface SmiOutput {
  /** Undefined if the tool timed out. */
  code: number | undefined
  stdout: string
  /** stdout and stderr together. nvidia-smi writes most of its errors to stdout. */
  text: string
}

/**
 * Runs a tool to completion, whatever its exit code. Resolves with undefined if it is not installed.
 * @param path the PATH to search, by default that of this process
 */
export function runSmi(
  tool: string,
  args: readonly string[],
  path = `${process.env['PATH'] ?? ''}:${WSL_FOLDER}`
): Promise<SmiOutput | undefined> {
  const options = {
    env: { ...process.env, LC_ALL: 'C', PATH: path },
    timeout: TIMEOUT_MS,
    killSignal: 'SIGKILL',
    maxBuffer: MAX_OUTPUT_BYTES
  } as const
  let giveUpTimer: NodeJS.Timeout | undefined
  return new Promise<SmiOutput | undefined>((resolve) => {
    // A process that is stuck on a broken GPU cannot be killed, so do not wait for it to exit.
    giveUpTimer = setTimeout(resolve, TIMEOUT_MS + 1000, { code: undefined, stdout: '', text: '' }).unref()
    execFile(tool, args, options, (error, stdout, stderr) => {
      clearTimeout(giveUpTimer)
      if (error?.code === 'ENOENT' || error?.code === 'EACCES') return resolve(undefined)
      const code = error === null ? 0 : typeof error.code === 'number' ? error.code : undefined
      resolve({ code, stdout, text: stderr === '' ? stdout : `${stdout}\n${stderr}` })
    })
  }).catch((error: Error) => {
    // execFile throws for errors such as ELOOP, EIO or ETXTBSY, instead of calling back.
    clearTimeout(giveUpTimer)
    return { code: CANNOT_EXECUTE, stdout: '', text: `cannot be started: ${error.message}` }
  })
}
