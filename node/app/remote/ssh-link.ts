/** Connects to the node on an ssh host. */
import { type ChildProcess, spawn } from 'node:child_process'
import type { Duplex } from 'node:stream'
import { isOutdatedVersion, OLDEST_RELEASE } from '../../core/release.ts'
import { type CliError, internalError } from '../command/errors.ts'
import { plain } from '../format/text.ts'
import { HOST_COMMAND, LOGIN_MARK } from './host-command.ts'
import { HostLink } from './host-link.ts'
import { ELSEWHERE, GREETING, type Greeting } from './wire.ts'

const SSH_OPTIONS = ['ConnectTimeout=30', 'ServerAliveInterval=15', 'RemoteCommand=none', 'ClearAllForwardings=yes']
/** Runs ssh with SIGINT ignored: Ctrl+C reaches ssh too, but the command still needs the connection to finish. */
const SSH_WRAPPER =
  'command -v ssh >/dev/null || { echo "ssh is not installed" >&2; exit 255; }; trap "" INT; exec ssh "$@" <&3 >&3 3>&-'
/** Allows time to type a password, and for the host's node to start. */
const GREETING_TIMEOUT_MS = 5 * 60_000
const SLOW_LOGIN_MS = 30_000
const STARTUP_ADVICE = "check that your shell's startup files there neither wait for input nor start another shell"

/** @throws CliError if the host cannot be reached, or its Swarm is missing or too old */
export async function openSshLink(host: string, warn: (text: string) => void): Promise<HostLink> {
  const args = ['-T', ...SSH_OPTIONS.flatMap((option) => ['-o', option]), '--', host, HOST_COMMAND]
  const ssh = spawn('/bin/sh', ['-c', SSH_WRAPPER, 'ssh', ...args], { stdio: ['ignore', 'ignore', 'inherit', 'pipe'] })
  // HTTP/2 is much faster on one socket than on a pair of pipes, whose bytes must pass through JavaScript.
  const connection = (ssh.stdio[3] as Duplex).on('error', () => {})
  const endSsh = (): void => void ssh.kill()
  const greeting = await readGreeting(ssh, connection, host, warn).catch((error: unknown) => {
    endSsh()
    throw error
  })
  const { version } = greeting
  if (isOutdatedVersion(version)) {
    endSsh()
    throw internalError(
      'ERR_HOST_TOO_OLD',
      `Swarm on ${host} is outdated: its node runs ${plain(version)}, and this command needs ${OLDEST_RELEASE}`,
      'run `swarm update` there'
    )
  }
  return new HostLink(host, greeting, connection, endSsh)
}

async function readGreeting(
  ssh: ChildProcess,
  connection: Duplex,
  host: string,
  warn: (text: string) => void
): Promise<Greeting> {
  const { promise, resolve, reject } = Promise.withResolvers<string>()
  const deadline = setTimeout(() => {
    const hint = `answer ssh's prompts, or ${STARTUP_ADVICE}`
    reject(internalError('ERR_HOST_UNREACHABLE', `Swarm on ${host} did not respond in time`, hint))
  }, GREETING_TIMEOUT_MS)
  let slowLogin: NodeJS.Timeout | undefined
  let output = ''
  const lineAfter = (prefix: string): string | undefined => new RegExp(`${prefix}(.*)\n`).exec(output)?.[1]
  const onData = (chunk: Buffer): void => {
    output += chunk.toString()
    const line = lineAfter(GREETING)
    if (line !== undefined) resolve(line)
    if (output.includes(LOGIN_MARK))
      slowLogin ??= setTimeout(warn, SLOW_LOGIN_MS, `still waiting for Swarm on ${host}; ${STARTUP_ADVICE}`)
  }
  connection.on('data', onData)
  ssh.on('error', reject)
  // The last output can follow the exit. A shared ssh connection may keep the pipe open, so 'close' is not enough.
  const fail = (code: number | null): void => reject(startFailure(host, code, lineAfter(ELSEWHERE)))
  ssh.on('close', fail).on('exit', (code) => setTimeout(fail, 1000, code).unref())
  try {
    return JSON.parse(await promise) as Greeting
  } finally {
    clearTimeout(deadline)
    clearTimeout(slowLogin)
    connection.off('data', onData).pause()
  }
}

/** How to reach one of the machines behind an ssh name. */
export function machineAdvice(host: string, machine: string): string {
  const user = host.slice(0, host.lastIndexOf('@') + 1)
  return `use --on ${user}${machine}; if ssh cannot reach that name, give it \`ProxyJump ${host}\` in ~/.ssh/config`
}

function startFailure(host: string, code: number | null, machine: string | undefined): CliError {
  if (machine !== undefined) {
    const problem = `${host} leads to several machines, and your work is on ${plain(machine)}`
    return internalError('ERR_HOST_START', problem, machineAdvice(host, plain(machine)))
  }
  if (code === 127)
    return internalError(
      'ERR_HOST_NO_SWARM',
      `Swarm is not installed on ${host}, or not on the PATH of its login shell`,
      `install it there, or add its directory and that of Node.js to PATH at the top of ~/.profile on ${host}`
    )
  if (code === 255 || code === null)
    return internalError(
      'ERR_HOST_UNREACHABLE',
      `ssh could not connect to ${host}`,
      `check that this works: ssh ${host}`
    )
  return internalError('ERR_HOST_START', `Swarm failed on ${host} with exit code ${code}`, 'run `swarm doctor` there')
}
