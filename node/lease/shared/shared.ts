/**
 * The directories that this member shares with the others. A helper in the sandbox, `node/python/_swarm_shared`, is
 * their file system. It runs as the job's user, so the node handles no file.
 */
import { createHmac } from 'node:crypto'
import { posix } from 'node:path'
import { EndCause, type PeerId, ReasonCode } from '../../../protocol/messages/messages.ts'
import { unlessAborted } from '../../core/shared-work.ts'
import { tryParseJsonObject } from '../../core/text/json.ts'
import { pause, settleWithin } from '../../core/waiting.ts'
import { requireAbility } from '../../machine/privileged/abilities.ts'
import { IMAGE_ROOT } from '../../machine/privileged/mounts/attach.ts'
import { FUSE_SOCKET } from '../../machine/privileged/mounts/fuse.ts'
import type { LocalMounts } from '../../machine/privileged/mounts/local-paths.ts'
import type { JobName } from '../../machine/privileged/names.ts'
import type { Privileged, SandboxProcess } from '../../machine/privileged/verbs.ts'
import { RUNTIME_PYTHON, SandboxPaths } from '../sandbox/spec.ts'
import { EVERYTHING } from './spec.ts'

export const SHARED_PORT = 20083

/** The helper also loses a member that has stopped. The protocol gets this long to name that as the cause. */
const PROTOCOL_FIRST_MS = 15_000
const KILL_TIMEOUT_MS = 5000
const MAX_LINE_CHARS = 8192
/** Downloads, and kernels that were compiled for this member's GPU. */
const PRIVATE_IN_HOME = ['.cache', '.nv', '.triton']

export interface SharingInfo {
  driver: PeerId | undefined
  /** Whether all members can mount shared directories. */
  canShare?: boolean | undefined
  isElastic?: boolean
  isPerNode?: boolean
  addsWorkers?: boolean
  addedIndex?: number | undefined
}

export interface LeaseSharedOptions {
  self: PeerId
  name: JobName
  /** The prefix of paths in the sandbox. */
  root: string
  /** Aborted when the lease's work is to stop. */
  signal: AbortSignal
  info: () => SharingInfo | undefined
  privileged: Privileged
  network: { readonly isAlone: boolean; readonly members: ReadonlyArray<{ peer: PeerId; address: string }> }
  program: { fields(): Promise<{ shared: string[]; subdir?: string }> }
  image: { readonly workdir: string | undefined; settings(): Promise<{ folder: string } | undefined> }
  localPaths?: { readonly workPath: string; readonly mounted: LocalMounts | undefined }
  files: { readonly rayLog: string }
  jobApi: { readonly headers: Record<string, string> }
  reports: { fail(cause: EndCause, error: Error): void }
}

export class LeaseShared {
  /** What this member shares, as in `sharedDirs`. Set by `plan`. */
  dirs: readonly string[] = []
  readonly #options: LeaseSharedOptions
  readonly #listening = Promise.withResolvers<void>()
  readonly #ready = Promise.withResolvers<void>()
  readonly #checked = Promise.withResolvers<void>()
  /** Resolved once the helper has lost the lead, or has exited. */
  readonly #over = Promise.withResolvers<void>()
  readonly #failed = new AbortController()
  readonly #lostAddresses = new Set<string>()
  #helper: SandboxProcess | undefined

  constructor(options: LeaseSharedOptions) {
    this.#options = options
  }

  /** Whether other members may write to this one's disk. */
  get isOpen(): boolean {
    return this.#helper !== undefined
  }

  /** A file stays with the member that writes it, unless the job outlives such a member, or has `--shared DIR`. */
  get #keepsOnLead(): boolean {
    const { isElastic, isPerNode, addsWorkers } = this.#options.info() ?? {}
    return addsWorkers === true || (isElastic === true && isPerNode !== true) || !this.dirs.includes(EVERYTHING)
  }

  /** Call it once the members are known. */
  async plan(): Promise<void> {
    const { info, network, program } = this.#options
    if (!network.isAlone && info()?.canShare === true) this.dirs = (await program.fields()).shared
  }

  /**
   * Resolves once programs can use the directories. What is in them until then must be the same on all members, so call
   * it after the setup script and after restoring a backup.
   */
  async open(): Promise<void> {
    const { name, privileged, signal } = this.#options
    if (this.dirs.length === 0) return await this.#createUnmounted()
    const folders = await this.#folders(this.dirs)
    await this.#startHelper(folders)
    const stopped = AbortSignal.any([signal, this.#failed.signal])
    const mounts = requireAbility(privileged, 'mounts')
    await unlessAborted(this.#listening.promise, stopped)
    for (const folder of folders) await mounts.attachShared(name, folder)
    await unlessAborted(this.#ready.promise, stopped)
    await mounts.raiseReadahead(name)
  }

  /** Stops waiting for a member, and frees its locks. */
  lost(peer: PeerId): void {
    const address = this.#addressOf(peer)
    if (address === undefined) return
    this.#lostAddresses.add(address)
    this.#tell(`lost ${address}`)
  }

  /**
   * Call it when the program has succeeded. Rejects if a write has failed, or a directory is broken: a program may take
   * that for an empty one.
   */
  async check(): Promise<void> {
    if (this.#helper === undefined) return
    this.#tell('check')
    await unlessAborted(this.#checked.promise, AbortSignal.any([this.#options.signal, this.#failed.signal]))
  }

  /** Call it when the lease stops. Even SIGKILL cannot end a program that waits for the mount, so that ends in time. */
  closeAfter(graceOver: AbortSignal): void {
    this.#tell('stopping')
    void unlessAborted(this.#over.promise, graceOver).catch(async () => await this.close())
  }

  /** Resolves once the other members' programs no longer need this member's files. The lead knows when that is. */
  async released(): Promise<void> {
    const { self, info } = this.#options
    if (this.isOpen && !this.#keepsOnLead && info()?.driver !== self) await this.#over.promise
  }

  /** From now on, no other member changes this one's files, and each access to a mount fails at once. */
  async close(): Promise<void> {
    if (this.#helper === undefined) return
    this.#helper.kill('SIGKILL')
    await settleWithin(KILL_TIMEOUT_MS, this.#helper.exited)
    this.#over.resolve()
  }

  /** The paths that programs outside the job's image have for these directories, the outer ones first. */
  async #folders(dirs: readonly string[]): Promise<string[]> {
    const { image, root, program, localPaths } = this.#options
    const start = (await image.settings())?.folder
    const work = localPaths?.workPath ?? SandboxPaths.work
    const inImage = start === SandboxPaths.work ? work : image.workdir
    const project = start === undefined ? root + work : posix.join(IMAGE_ROOT, inImage ?? start, '.')
    const { subdir = '' } = await program.fields()
    if (!dirs.includes(EVERYTHING)) return dirs.map((dir) => posix.join(project, subdir, dir))
    // An image without a WORKDIR has no project.
    return [this.#home, project].flatMap((each) => (each === undefined || each === IMAGE_ROOT ? [] : each))
  }

  /** Without the user's paths, the home is the directory of Ray and of the sandbox's own files. */
  get #home(): string | undefined {
    const { image, localPaths } = this.#options
    const home = localPaths?.mounted?.home
    return home !== undefined && image.workdir !== undefined ? IMAGE_ROOT + home : home
  }

  /** A program that finds the directories of `--shared` on two providers also finds them on one. */
  async #createUnmounted(): Promise<void> {
    const { privileged, name, files, program, signal } = this.#options
    const dirs = (await program.fields()).shared.filter((dir) => dir !== EVERYTHING)
    if (dirs.length === 0) return
    const argv = ['/bin/mkdir', '-p', ...(await this.#folders(dirs))]
    const mkdir = await privileged.exec(name, { argv, env: {}, cwd: '/', stdin: 'ignore', stdout: files.rayLog })
    await unlessAborted(mkdir.exited, signal)
  }

  #addressOf(peer: PeerId | undefined): string | undefined {
    return this.#options.network.members.find((member) => member.peer === peer)?.address
  }

  async #startHelper(folders: string[]): Promise<void> {
    const { self, privileged, name, files, jobApi, network, info } = this.#options
    const helper = await privileged.exec(name, {
      task: 'beneath',
      argv: [RUNTIME_PYTHON, '-I', '-S', `${SandboxPaths.swarm}/_swarm_shared/main.py`],
      env: { LANG: 'C.UTF-8', PATH: '/usr/bin:/bin' },
      cwd: '/',
      stdout: 'pipe',
      stderr: files.rayLog
    })
    this.#helper = helper
    helper.stdin.on('error', () => {})
    const home = this.#home
    const settings = {
      folders,
      private: home === undefined ? [] : PRIVATE_IN_HOME.map((each) => posix.join(home, each)),
      own: this.#addressOf(self),
      lead: this.#addressOf(info()?.driver),
      members: network.members.map(({ address }) => address),
      port: SHARED_PORT,
      secret: createHmac('sha256', jobApi.headers['authorization'] ?? '')
        .update('swarm/shared/v1')
        .digest('hex'),
      fuse_socket: FUSE_SOCKET,
      keeps_on_lead: this.#keepsOnLead,
      may_grow: info()?.addsWorkers === true,
      is_added: info()?.addedIndex !== undefined
    }
    this.#tell(JSON.stringify(settings))
    for (const address of this.#lostAddresses) this.#tell(`lost ${address}`)
    // The job can write to this pipe too.
    let rest = ''
    helper.stdout?.on('data', (chunk: Buffer) => {
      const lines = (rest + chunk.toString()).split('\n')
      rest = (lines.pop() ?? '').slice(0, MAX_LINE_CHARS)
      for (const line of lines) this.#onLine(line)
    })
    void helper.exited.then(() => {
      this.#fail('its helper process ended')
      this.#over.resolve()
    })
  }

  #tell(line: string): void {
    this.#helper?.stdin.write(`${line}\n`)
  }

  #onLine(line: string): void {
    const { event, detail } = tryParseJsonObject(line) ?? {}
    const text = typeof detail === 'string' ? detail : ''
    if (event === 'listening') this.#listening.resolve()
    if (event === 'ready') this.#ready.resolve()
    if (event === 'checked') this.#checked.resolve()
    if (event === 'broken') this.#fail(text)
    if (event === 'refused') this.#fail(text, 0, EndCause.environmentFailed)
    if (event === 'memberLost') this.#fail('the connection to another provider ended', PROTOCOL_FIRST_MS)
    if (event !== 'leadLost') return
    this.#fail('the connection to the lead ended', PROTOCOL_FIRST_MS)
    this.#over.resolve()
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
