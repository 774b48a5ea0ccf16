/**
 * A job's shared directories on this member. The lead has the files, and the others mount them. A helper in the
 * sandbox, `node/python/_swarm_shared`, runs sftp-server or sshfs as the job's user, so the node handles no file.
 */
import { createHmac } from 'node:crypto'
import { posix } from 'node:path'
import { Feature } from '../../../protocol/fit/features.ts'
import { MAX_DATABASE_CHARS, MAX_DATABASES } from '../../../protocol/messages/end.ts'
import { EndCause, type PeerId, ReasonCode } from '../../../protocol/messages/messages.ts'
import { unlessAborted } from '../../core/shared-work.ts'
import { tryParseJsonObject } from '../../core/text/json.ts'
import { pause, settleWithin } from '../../core/waiting.ts'
import { requireAbility } from '../../machine/privileged/abilities.ts'
import { IMAGE_ROOT } from '../../machine/privileged/mounts/attach.ts'
import { FUSE_SOCKET, sharingPrograms } from '../../machine/privileged/mounts/fuse.ts'
import type { JobName } from '../../machine/privileged/names.ts'
import type { Privileged, SandboxProcess } from '../../machine/privileged/verbs.ts'
import { RUNTIME_PYTHON, SandboxPaths } from '../sandbox/spec.ts'

export const SHARED_PORT = 20083
/** A mount also breaks when the lead is lost or stops. The protocol gets this long to name that as the cause. */
const LEAD_FIRST_MS = 15_000
const LEAD_MISSES = 3
const CHECK_TIMEOUT_MS = 1000
const KILL_TIMEOUT_MS = 5000
const MAX_LINE_CHARS = 8192

export interface LeaseSharedOptions {
  self: PeerId
  name: JobName
  /** The prefix of paths in the sandbox. */
  root: string
  /** Aborted when the lease's work is to stop. */
  signal: AbortSignal
  info: () => { driver: PeerId | undefined; features?: string[] | undefined } | undefined
  privileged: Privileged
  network: { readonly isAlone: boolean; readonly members: ReadonlyArray<{ peer: PeerId; address: string }> }
  program: { fields(): Promise<{ shared: string[]; subdir?: string }> }
  image: { readonly workdir: string | undefined; settings(): Promise<{ folder: string } | undefined> }
  localPaths?: { readonly workPath: string }
  files: { readonly rayLog: string }
  jobApi: { readonly headers: Record<string, string>; closedAt(address: string, signal: AbortSignal): Promise<void> }
  reports: { fail(cause: EndCause, error: Error): void }
}

export class LeaseShared {
  /** At the lead, the SQLite files that several members wrote. Complete after `close`. */
  readonly databases = new Set<string>()
  readonly #options: LeaseSharedOptions
  readonly #connected = Promise.withResolvers<void>()
  readonly #ready = Promise.withResolvers<void>()
  readonly #checked = Promise.withResolvers<void>()
  readonly #failed = new AbortController()
  #role: 'server' | 'client' | undefined
  #helper: SandboxProcess | undefined

  constructor(options: LeaseSharedOptions) {
    this.#options = options
  }

  /** Whether other members write to this one's disk. */
  get isServer(): boolean {
    return this.#role === 'server'
  }

  get #leadAddress(): string {
    const { network, info } = this.#options
    return network.members.find(({ peer }) => peer === info()?.driver)?.address ?? ''
  }

  /**
   * Resolves once programs can use the directories. Other members wait for the lead, until the attempt's deadline. Call
   * it after the setup script, which runs on each member by itself.
   */
  async open(): Promise<void> {
    const { self, name, info, network, program, privileged, signal } = this.#options
    const { shared: dirs, subdir = '' } = await program.fields()
    if (dirs.length === 0) return
    const base = posix.join(await this.#workingDirectory(), subdir)
    const paths = dirs.map((dir) => posix.join(base, dir))
    if (network.isAlone) return await this.#create(paths)
    // The owner's rule for shared directories was checked against the offer.
    if (info()?.features?.includes(Feature.shared) !== true) throw new Error('the job was offered without --shared')
    this.#role = info()?.driver === self ? 'server' : 'client'
    await this.#startHelper(base, dirs)
    const stopped = AbortSignal.any([signal, this.#failed.signal])
    if (this.isServer) return await unlessAborted(this.#ready.promise, stopped)
    const mounts = requireAbility(privileged, 'mounts')
    await unlessAborted(this.#connected.promise, stopped)
    for (const path of paths) await mounts.attachShared(name, path)
    await unlessAborted(this.#ready.promise, stopped)
    await mounts.raiseReadahead(name)
  }

  /** A program may take a broken directory for an empty one, so its success does not count. */
  throwIfBroken(): void {
    this.#failed.signal.throwIfAborted()
  }

  /**
   * Call it when the lease stops. Even SIGKILL cannot end a program that waits for the mount, so the mount ends with the
   * grace period, or as soon as nothing can be saved to it.
   */
  closeAfter(graceOver: AbortSignal): void {
    if (this.#role !== 'client') return
    const over = AbortSignal.any([graceOver, this.#failed.signal])
    void this.#closeWithLead(over)
  }

  async #closeWithLead(over: AbortSignal): Promise<void> {
    // A checkpoint that fills the link can delay one probe.
    for (let misses = 0; misses < LEAD_MISSES; misses++) await this.#options.jobApi.closedAt(this.#leadAddress, over)
    await this.close()
  }

  /** From now on, no other member changes the lead's files, and each access to a mount fails at once. */
  async close(): Promise<void> {
    if (this.#helper === undefined) return
    if (this.isServer) {
      this.#helper.stdin.write('\n')
      await settleWithin(CHECK_TIMEOUT_MS, Promise.race([this.#checked.promise, this.#helper.exited]))
    }
    this.#helper.kill('SIGKILL')
    await settleWithin(KILL_TIMEOUT_MS, this.#helper.exited)
  }

  /** The upload, or else the image's WORKDIR, as programs outside its image see it. */
  async #workingDirectory(): Promise<string> {
    const { image, root } = this.#options
    const folder = (await image.settings())?.folder
    const work = this.#options.localPaths?.workPath ?? SandboxPaths.work
    if (folder === undefined) return root + work
    return posix.join(IMAGE_ROOT, folder === SandboxPaths.work ? work : (image.workdir ?? folder), '.')
  }

  /** A program that finds the directories on two providers also finds them on one. */
  async #create(paths: string[]): Promise<void> {
    const { privileged, name, files, signal } = this.#options
    const argv = ['/bin/mkdir', '-p', ...paths]
    const mkdir = await privileged.exec(name, { argv, env: {}, cwd: '/', stdin: 'ignore', stdout: files.rayLog })
    await unlessAborted(mkdir.exited, signal)
  }

  async #startHelper(base: string, dirs: string[]): Promise<void> {
    const { privileged, name, files, jobApi } = this.#options
    const helper = await privileged.exec(name, {
      argv: [RUNTIME_PYTHON, '-I', '-S', `${SandboxPaths.swarm}/_swarm_shared/main.py`],
      env: { LANG: 'C.UTF-8', PATH: '/usr/bin:/bin' },
      cwd: '/',
      stdout: 'pipe',
      stderr: files.rayLog
    })
    this.#helper = helper
    const { server, client } = sharingPrograms()
    const settings = {
      is_server: this.isServer,
      program: this.isServer ? server : client,
      base,
      dirs,
      address: this.#leadAddress,
      port: SHARED_PORT,
      secret: createHmac('sha256', jobApi.headers['authorization'] ?? '')
        .update('swarm/shared/v1')
        .digest('hex'),
      fuse_socket: FUSE_SOCKET
    }
    helper.stdin.on('error', () => {})
    helper.stdin.write(`${JSON.stringify(settings)}\n`)
    // The job can write to this pipe too.
    let rest = ''
    helper.stdout?.on('data', (chunk: Buffer) => {
      const lines = (rest + chunk.toString()).split('\n')
      rest = (lines.pop() ?? '').slice(0, MAX_LINE_CHARS)
      for (const line of lines) this.#onLine(line)
    })
    void helper.exited.then(() => this.#fail('its helper process ended'))
  }

  #onLine(line: string): void {
    const { event, detail } = tryParseJsonObject(line) ?? {}
    const text = typeof detail === 'string' ? detail : ''
    if (event === 'connected') this.#connected.resolve()
    if (event === 'ready') this.#ready.resolve()
    if (event === 'checked') this.#checked.resolve()
    if (event === 'database' && this.databases.size < MAX_DATABASES)
      this.databases.add(text.slice(0, MAX_DATABASE_CHARS).toWellFormed())
    if (event === 'broken') this.#fail(text)
    if (event === 'disconnected') this.#fail('the connection to the lead ended', LEAD_FIRST_MS)
    if (event === 'refused') this.#fail(text, 0, EndCause.environmentFailed)
  }

  #fail(reason: string, delayMs = 0, cause: EndCause = EndCause.runtimeFailed): void {
    const { reports, signal } = this.#options
    if (this.#failed.signal.aborted) return
    const error = Object.assign(new Error(`a shared directory failed: ${reason}`), { reasonCode: ReasonCode.mount })
    const report = (): void => reports.fail(cause, error)
    if (delayMs === 0) report()
    else pause(delayMs, signal).then(report, () => {})
    this.#failed.abort(error)
  }
}
