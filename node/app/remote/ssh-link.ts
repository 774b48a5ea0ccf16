/** One ssh session to the host, which carries all requests of a command. */
import { spawn } from 'node:child_process'
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from 'node:http2'
import { Duplex, PassThrough, pipeline, type Readable } from 'node:stream'
import { json } from 'node:stream/consumers'
import { isAtLeast } from '../../../protocol/fit/nvidia.ts'
import { type CliError, internalError } from '../command/errors.ts'
import { plain } from '../format/text.ts'
import { NodeAnswerError } from '../http/client.ts'
import type { ErrorBody } from '../schema/errors.ts'
import { GREETING, type Greeting, SESSION_OPTIONS, WINDOW_BYTES } from './wire.ts'

/**
 * The only command that the host's shell runs. It falls back to a login shell, because many accounts set their PATH
 * only there.
 */
const HOST_COMMAND = `sh -c 'command -v swarm >/dev/null && exec swarm remote-host; PATH="$PATH:$HOME/.local/bin" exec "$SHELL" -lc "swarm remote-host"'`
const SSH_OPTIONS = ['ConnectTimeout=30', 'ServerAliveInterval=15', 'RemoteCommand=none', 'ClearAllForwardings=yes']
/** Runs ssh with SIGINT ignored: Ctrl+C reaches ssh too, but the command still needs the connection to finish. */
const SSH_WRAPPER =
  'command -v ssh >/dev/null || { echo "ssh is not installed" >&2; exit 255; }; trap "" INT; exec ssh "$@"'
/** Allows time to type a password, and for the host's node to start. */
const GREETING_TIMEOUT_MS = 5 * 60_000
/** A node ignores job fields that it does not know, so `http/newer-fields.ts` checks for newer ones. */
const OLDEST_HOST = '0.6.0'

export interface HostResponse {
  status: number
  headers: IncomingHttpHeaders
  body: Readable
}

export class SshLink implements Disposable {
  readonly host: string
  /** The host's directory for uploaded files and results. */
  readonly root: string
  readonly #session: ClientHttp2Session
  readonly #endSsh: () => void

  private constructor(host: string, root: string, connection: Duplex, endSsh: () => void) {
    this.host = host
    this.root = root
    this.#endSsh = endSsh
    this.#session = connect('http://localhost', { ...SESSION_OPTIONS, createConnection: () => connection })
    this.#session.once('connect', () => this.#session.setLocalWindowSize(WINDOW_BYTES))
    // Safe to ignore, because each open request gets the error too.
    this.#session.on('error', () => {})
    connection.once('end', () => this.#session.destroy(new Error('ssh has ended')))
  }

  /** @throws CliError if the host cannot be reached, or its Swarm is missing or too old */
  static async open(host: string): Promise<SshLink> {
    const args = ['-T', ...SSH_OPTIONS.flatMap((option) => ['-o', option]), '--', host, HOST_COMMAND]
    const ssh = spawn('/bin/sh', ['-c', SSH_WRAPPER, 'ssh', ...args], { stdio: ['pipe', 'pipe', 'inherit'] })
    const endSsh = (): void => void ssh.kill()
    const greeting = Promise.withResolvers<string>()
    let output = ''
    const onData = (chunk: Buffer): void => {
      output += chunk.toString()
      const line = new RegExp(`${GREETING}(.*)\n`).exec(output)?.[1]
      if (line !== undefined) greeting.resolve(line)
    }
    ssh.stdout.on('data', onData)
    ssh.on('error', greeting.reject)
    ssh.on('exit', (code) => greeting.reject(startFailure(host, code)))
    const deadline = setTimeout(endSsh, GREETING_TIMEOUT_MS)
    const line = await greeting.promise.finally(() => clearTimeout(deadline))
    ssh.stdout.off('data', onData).pause()
    const { version, root } = JSON.parse(line) as Greeting
    if (!isAtLeast(releaseOf(version), OLDEST_HOST)) {
      endSsh()
      throw hostTooOldError(host, `its node runs ${plain(version)}, and this command needs ${OLDEST_HOST}`)
    }
    return new SshLink(host, root, Duplex.from({ readable: ssh.stdout, writable: ssh.stdin }), endSsh)
  }

  get isBroken(): boolean {
    return this.#session.destroyed || this.#session.closed
  }

  async send(
    method: string,
    path: string,
    content: string | Readable = '',
    signal?: AbortSignal
  ): Promise<HostResponse> {
    const head = { ':method': method, ':path': path }
    const stream = this.#session.request(head, { endStream: false, ...(signal && { signal }) })
    if (typeof content === 'string') stream.end(content)
    else content.on('error', (error) => stream.destroy(error)).pipe(stream)
    // Node.js reports a premature close if reading begins only after the whole response has arrived.
    const body = pipeline(stream, new PassThrough(), () => {})
    return await new Promise((resolve, reject) => {
      stream.on('response', (headers) => resolve({ status: headers[':status'] ?? 500, headers, body }))
      stream.on('error', reject)
      stream.on('close', () => reject(new Error(`${this.host} did not respond`)))
    })
  }

  /** The body of a successful response. @throws NodeAnswerError */
  async read(method: string, path: string, content?: string | Readable): Promise<Readable> {
    const { status, body } = await this.send(method, path, content)
    if (status >= 400) throw new NodeAnswerError(status, (await json(body)) as ErrorBody)
    return body
  }

  async call<T>(method: string, path: string, content?: string | Readable): Promise<T> {
    return (await json(await this.read(method, path, content))) as T
  }

  [Symbol.dispose](): void {
    this.#session.destroy()
    this.#endSsh()
  }
}

/** `0.6.0` for `0.6.0-dev`. */
function releaseOf(version: string): string {
  return version.replace(/-.*/, '')
}

function startFailure(host: string, code: number | null): CliError {
  if (code === 2) return hostTooOldError(host, 'it does not know --on')
  if (code === 127)
    return internalError(
      'ERR_HOST_NO_SWARM',
      `Swarm is not installed on ${host}, or not on the PATH of its login shell`,
      `install it there, or add its directory and that of Node.js to PATH in ~/.profile on ${host}`
    )
  if (code === 255 || code === null)
    return internalError(
      'ERR_HOST_UNREACHABLE',
      `ssh could not connect to ${host}`,
      `check that this works: ssh ${host}`
    )
  return internalError('ERR_HOST_START', `Swarm failed on ${host} with exit code ${code}`, 'run `swarm doctor` there')
}

function hostTooOldError(host: string, why: string): CliError {
  return internalError('ERR_HOST_TOO_OLD', `Swarm on ${host} is too old: ${why}`, 'run `swarm update` there')
}
