/** Keeps the machine from suspending, with an inhibitor lock of systemd-logind. */
import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { AwakeTimer, HELPER_TIMEOUT_MS } from './awake.ts'
import { findTool, lastLines, TOOL_ENVIRONMENT } from './command.ts'

/**
 * The lock lasts as long as `cat`, which exits when its input closes, so it also ends if this process is killed. It
 * leaves out `handle-lid-switch`, because a closed laptop in a bag has to suspend.
 */
const INHIBIT_ARGS = ['--what=sleep', '--who=Swarm', '--why=A job is running on this machine', 'cat']

/**
 * Since systemd 257, `block` also binds root: `systemctl suspend -i` fails, and a dying battery no longer hibernates
 * the machine. `block-weak` is what `block` was before, and older versions reject it with this error.
 */
const UNKNOWN_MODE = /Invalid mode/

/** The errors of a machine that has systemd, but no D-Bus or no logind. */
const NO_LOGIND = /connect to .*bus|login1/

interface Lock {
  /** Resolves once logind has answered, with the reason if it has refused. */
  problem: Promise<string | undefined>
  release: () => void
}

export class SleepInhibitor {
  readonly #findProgram: () => string | undefined
  #lock: Lock | undefined

  constructor(findProgram = findSystemdInhibit) {
    this.#findProgram = findProgram
  }

  /**
   * Takes or releases the lock. Idempotent.
   * @returns why the lock was refused. A machine without logind has no such lock, which is not a problem.
   */
  async set(isHeld: boolean): Promise<string | undefined> {
    if (!isHeld) {
      this.#lock?.release()
      this.#lock = undefined
      return undefined
    }
    const program = this.#findProgram()
    if (program === undefined) return undefined
    this.#lock ??= takeLock(program, 'block-weak')
    const lock = this.#lock
    const problem = await lock.problem
    if (!UNKNOWN_MODE.test(problem ?? '')) return problem
    // It may have been released or replaced meanwhile.
    if (this.#lock === lock) this.#lock = takeLock(program, 'block')
    return await this.#lock?.problem
  }
}

function findSystemdInhibit(): string | undefined {
  // The check that sd_booted(3) documents.
  return existsSync('/run/systemd/system') ? findTool('systemd-inhibit') : undefined
}

function takeLock(program: string, mode: 'block' | 'block-weak'): Lock {
  // Detached, because Ctrl+C in the node's terminal does not end its jobs at once.
  const child = spawn(program, [`--mode=${mode}`, ...INHIBIT_ARGS], { cwd: '/', env: TOOL_ENVIRONMENT, detached: true })
  const { promise, resolve } = Promise.withResolvers<string | undefined>()
  child.once('error', ({ message }) => resolve(message))
  let stderr = ''
  child.stderr.on('data', (chunk: Buffer) => (stderr += chunk.toString()))
  child.once('close', () => resolve(NO_LOGIND.test(stderr) ? undefined : lastLines(stderr) || 'systemd-inhibit failed'))
  // `cat` starts only once the lock is held, and then echoes this line.
  child.stdin.on('error', () => {}).write('\n')
  child.stdout.once('data', () => resolve(undefined))
  const timeout = new AwakeTimer(() => {
    resolve('systemd-logind does not answer')
    child.kill('SIGKILL')
  }, HELPER_TIMEOUT_MS)
  return { problem: promise.finally(() => timeout.clear()), release: () => child.stdin.end() }
}
