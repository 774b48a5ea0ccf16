/** Gives the requester access to a lease's sandbox, through a shell or an SSH server that starts on demand. */
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { Duplex, type Readable } from 'node:stream'
import type { Privileged, SandboxProcess } from '../../../machine/privileged/verbs.ts'
import type { AttachmentOptions } from '../../runtime/attachment.ts'
import type { RayNode } from '../../runtime/lease.ts'
import { TransferError, TransferErrorCode } from '../../../files/transfer/errors.ts'
import type { LeaseContext } from './context.ts'

/** How long a disconnected shell has to end its child processes before it is killed. */
const HANG_UP_MS = 3000

export interface LeaseAttachmentsOptions extends Pick<LeaseContext, 'lease' | 'name' | 'work' | 'ended' | 'emit'> {
  ray: Pick<RayNode, 'startAttachment'>
  privileged: Pick<Privileged, 'connect'>
  /** The same environment that the job's program gets. */
  variables: () => Promise<Omit<AttachmentOptions, 'program'>>
}

export class LeaseAttachments {
  #options: LeaseAttachmentsOptions
  /** The port of the SSH server. Undefined while there is none. */
  #sshPort: Promise<number> | undefined

  constructor(options: LeaseAttachmentsOptions) {
    this.#options = options
  }

  /** Opens a connection to a new shell, or to the SSH server. Throws `gone` if the lease has ended. */
  async open(program: AttachmentOptions['program'], callerSignal: AbortSignal): Promise<Duplex> {
    const { ended, emit, lease } = this.#options
    const startedAt = performance.now()
    if (ended.aborted) throw new TransferError(TransferErrorCode.gone, `${lease} has ended`)
    const connection = program === 'shell' ? await this.#startShell() : await this.#connectSsh()
    const end = (): void => void connection.destroy()
    if (ended.aborted || callerSignal.aborted) end()
    ended.addEventListener('abort', end, { once: true })
    emit('attach:opened', { program })
    connection.once('close', () => {
      ended.removeEventListener('abort', end)
      emit('attach:closed', { program, ms: Math.round(performance.now() - startedAt) })
    })
    return connection
  }

  async #start(program: AttachmentOptions['program']): Promise<SandboxProcess & { stdout: Readable }> {
    const { ray, variables, work } = this.#options
    await work()
    const started = await ray.startAttachment({ program, ...(await variables()) })
    started.stdin.on('error', () => {})
    if (started.stdout === undefined) throw new TypeError('an attachment was started without a pipe')
    return { ...started, stdout: started.stdout }
  }

  /** The shell's program ends the session when its input is closed. */
  async #startShell(): Promise<Duplex> {
    const shell = await this.#start('shell')
    const connection = connectionOf(shell)
    connection.on('error', () => {})
    const kill = (): void => shell.kill('SIGKILL')
    connection.once('close', () => {
      const timer = setTimeout(kill, HANG_UP_MS)
      void shell.exited.then(() => clearTimeout(timer))
    })
    return connection
  }

  async #connectSsh(): Promise<Duplex> {
    const { privileged, name } = this.#options
    for (let isRetry = false; ; isRetry = true) {
      const port = (this.#sshPort ??= this.#startSsh())
      try {
        const socket = await privileged.connect(name, await port)
        socket.setNoDelay(true)
        return socket
      } catch (error) {
        if (this.#sshPort === port) this.#sshPort = undefined
        // Retry once: the server may just have reached its idle timeout.
        if (isRetry || error instanceof TransferError) throw error
      }
    }
  }

  /** Resolves with the port at which the server listens. */
  async #startSsh(): Promise<number> {
    const server = await this.#start('ssh')
    void server.exited.then(() => {
      this.#sshPort = undefined
    })
    const lines = createInterface({ input: server.stdout })
    const [line] = (await Promise.race([once(lines, 'line'), once(lines, 'close')])) as [string?]
    if (line !== undefined && /^\d+$/.test(line)) return Number(line)
    throw new TransferError(
      TransferErrorCode.failed,
      line === 'missing'
        ? 'the SSH server for jobs is not installed there; its owner installs it with `swarm setup`, and `swarm job exec` works without it'
        : 'the SSH server did not start'
    )
  }
}

/**
 * Wraps a process's pipes in a duplex stream. It stays open after the process exits, until the client disconnects,
 * because the client may read slowly, as with `less`. Closing earlier would lose the last bytes, which carry the exit
 * code.
 */
function connectionOf({ stdin, stdout }: Pick<SandboxProcess, 'stdin'> & { stdout: Readable }): Duplex {
  const connection = new Duplex({
    read: () => void stdout.resume(),
    write: (bytes: Buffer, _encoding, done) => void stdin.write(bytes, () => done()),
    final(done) {
      stdin.end()
      done()
    },
    destroy(error, done) {
      stdin.destroy()
      // Unread output would keep the descriptor open and block the process.
      stdout.destroy()
      done(error)
    }
  })
  stdout.on('data', (bytes: Buffer) => {
    if (!connection.push(bytes)) stdout.pause()
  })
  stdout.on('end', () => connection.push(null))
  return connection
}
