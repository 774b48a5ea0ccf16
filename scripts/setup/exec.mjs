/** Starts the actual command in place of this process. Plain JavaScript for Node 20. */
import { spawn } from 'node:child_process'

/** Signals that are passed on to the child, if this process cannot be replaced. */
const PASSED_ON = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGUSR1', 'SIGUSR2']

/**
 * Replaces this process by the command, which Node can do from 22.15 on. Otherwise it runs the command as a child,
 * passes signals on, and ends with the same status.
 * @param {string} command absolute path
 * @param {string[]} args
 * @param {NodeJS.ProcessEnv} env
 */
export function handOver(command, args, env) {
  if (typeof process.execve === 'function') process.execve(command, [command, ...args], env)
  runAsChild(command, args, env)
}

/**
 * Like `handOver`, but this process stays until the command has ended.
 * @param {string} command
 * @param {string[]} args
 * @param {NodeJS.ProcessEnv} env
 * @param {() => void} [onEnd]
 */
export function runAsChild(command, args, env, onEnd) {
  const child = spawn(command, args, { stdio: 'inherit', env })
  for (const signal of PASSED_ON) {
    process.on(signal, () => {
      // In a terminal, Ctrl+C also reaches the child, and a second SIGINT could mean something else to it.
      if (signal !== 'SIGINT' || !process.stdin.isTTY) child.kill(signal)
    })
  }
  child.on('exit', (code, signal) => {
    onEnd?.()
    if (signal === null) process.exit(code ?? 1)
    process.removeAllListeners(signal)
    process.kill(process.pid, signal)
  })
}
