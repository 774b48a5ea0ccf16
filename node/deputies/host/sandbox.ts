/** One run of a deputy's process, in an offline build sandbox. */
import { hash } from 'node:crypto'
import { lstat, mkdir, rename } from 'node:fs/promises'
import { Duplex, type Readable } from 'node:stream'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { dataHostsFor } from '../../core/offering/data-hosts.ts'
import { settleWithin } from '../../core/waiting.ts'
import type { Facilities } from '../../jobs/hosted/facilities.ts'
import type { ConnectionHandler } from '../../jobs/peer-requests/request.ts'
import { run } from '../../machine/privileged/host/command.ts'
import type { BuildSpec, Privileged, SandboxProcess } from '../../machine/privileged/verbs.ts'
import { Channel } from './channel.ts'
import { environmentOf } from './environment.ts'
import { Gateway } from './gateway.ts'
import { pathsIn } from './record.ts'

const LIMITS = { cpus: 1, pids: 256, shmMib: 16, tmpMib: 0 }
const MAX_LOG_BYTES = 1 << 20
const MAX_OWNER_CHANGES = 3

export interface SandboxOptions {
  facilities: Facilities
  privileged: Privileged
  user: PeerId
  folder: string
  /** The owner of the deputy's files, if known. */
  uid: number | undefined
  onOwnerChange: (uid: number) => void
  /** Answers a `DeputyRequest`. */
  onRequest: ConnectionHandler
}

export class DeputySandbox {
  readonly channel: Channel
  readonly gateway: Gateway
  /** Resolves with the reason, once the process has exited or closed its channel. */
  readonly ended: Promise<string>
  readonly #child: SandboxProcess
  readonly #destroy: () => Promise<void>

  private constructor(
    child: SandboxProcess,
    gateway: Gateway,
    onRequest: ConnectionHandler,
    destroy: () => Promise<void>
  ) {
    this.#child = child
    this.#destroy = destroy
    this.gateway = gateway
    const connection = Duplex.from({ readable: child.stdout as Readable, writable: child.stdin })
    this.channel = new Channel(connection, gateway, onRequest)
    const exited = child.exited.then(
      ({ code, signal, oomKilled }) => (oomKilled ? 'it ran out of memory' : `it exited with ${signal ?? code}`),
      (error: Error) => error.message
    )
    const silent = this.channel.closed.then(async () => await settleWithin(1000, exited))
    this.ended = Promise.race([exited, silent.then(() => 'it closed its connection')])
  }

  static async start(options: SandboxOptions): Promise<DeputySandbox> {
    const { facilities, privileged, user, folder } = options
    const { config, p2p, isOwnOrFriend } = facilities
    const { home, log } = pathsIn(folder)
    await mkdir(home, { recursive: true, mode: 0o700 })
    const logBytes = (await lstat(log).catch(() => undefined))?.size ?? 0
    if (logBytes > MAX_LOG_BYTES) await rename(log, `${log}.1`)
    const { mirrors, hubDomains, ...program } = await environmentOf(facilities)
    // The uid follows from the name, so it rarely changes.
    const name = hash('sha256', `deputy ${p2p.self} ${user}`).slice(0, 10)
    const spec = { ...program, ...isolationOf(config.deputyMemoryMib), name, folder: home, logFile: log }
    const destroy = async (): Promise<void> => await privileged.destroy(name)
    const child = await build(spec, options).catch(async (error: unknown) => {
      await destroy()
      throw error
    })
    const hosts = (): string[] => [...dataHostsFor(config.dataHosts, isOwnOrFriend(user)), ...mirrors]
    return new DeputySandbox(child, new Gateway({ p2p, hosts, domains: hubDomains }), options.onRequest, destroy)
  }

  /** Resolves once no process of the deputy is left. */
  async stop(graceMs: number): Promise<void> {
    try {
      if (graceMs > 0) this.#child.kill('SIGTERM')
      await settleWithin(graceMs, this.ended)
    } finally {
      this.channel.close()
      this.gateway.setOpen(false)
      await this.#destroy()
    }
  }
}

export function isolationOf(memoryMib: number): Pick<BuildSpec, 'limits' | 'isOffline' | 'hasJobEtc'> {
  return { limits: { ...LIMITS, memoryMib }, isOffline: true, hasJobEtc: true }
}

/** A sandbox gets another uid if a job has its usual one, and then owns only the top of its directory. */
async function build(spec: BuildSpec, { privileged, uid, onOwnerChange }: SandboxOptions): Promise<SandboxProcess> {
  let owner = uid ?? ((await lstat(spec.folder)).uid === process.getuid?.() ? undefined : -1)
  for (let attempt = 0; attempt < MAX_OWNER_CHANGES; attempt++) {
    await privileged.destroy(spec.name)
    const child = await privileged.build(spec)
    const { uid: current } = await lstat(spec.folder)
    if (owner === undefined) onOwnerChange(current)
    if (owner === undefined || owner === current) return child
    // No process of the deputy may run meanwhile, since it could replace a directory with a link.
    await privileged.destroy(spec.name)
    await run(['chown', '-hRP', `${current}:${current}`, '--', spec.folder])
    onOwnerChange(current)
    owner = current
  }
  throw new Error('its uid keeps changing')
}
