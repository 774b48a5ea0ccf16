/**
 * Shared by tests with real Ray: members on this machine, each with a network of its own, that are connected over
 * loopback.
 */
import { randomBytes } from 'node:crypto'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { findEnvironment } from '../environment/environment.ts'
import type { PythonEnvironment } from '../environment/python.ts'
import type { PrivilegedAt } from '../../machine/privileged/abilities.ts'
import { findPrerequisites } from '../../machine/privileged/capabilities.ts'
import { createPrivileged } from '../../machine/privileged/privileged.ts'
import type { TunnelPeer } from '../../machine/privileged/verbs.ts'
import { leaseLimits } from '../sandbox/limits.ts'
import { generateWireguardKeys } from '../../network/wireguard/keys.ts'
import { MeshPorts } from '../../network/wireguard/ports.ts'
import { RayLease } from './lease.ts'
import type { RayEvent, RayHost, StartOptions } from './runtime.ts'

/** The address of Ray's head in every job. */
export const HEAD = '100.64.255.1'

/** Why real Ray cannot run here. Empty if it can. */
export async function unavailableReason(): Promise<string> {
  if (process.platform !== 'linux') return 'needs Linux'
  const { missing } = await findPrerequisites()
  const python = (await findEnvironment()) === undefined ? ['Ray and its Python environment: npm run setup'] : []
  return [...missing, ...python].join('; ')
}

/** One member of a job. */
export interface TestMember {
  key: string
  ray: RayLease
  name: string
  address: string
  peer: TunnelPeer
  folder: string
  workDir: string
  /** The path of a log file of this member. */
  log(name: string): string
}

/** A node's runtime with several members of one job. */
export class TestCluster {
  readonly owner = `t${process.pid.toString(36)}r`
  readonly token = randomBytes(32).toString('hex')
  readonly events: Array<RayEvent & { key: string }> = []
  readonly members: TestMember[] = []
  readonly privileged: PrivilegedAt<'full'>
  readonly #host: RayHost
  readonly folder: string
  readonly environment: PythonEnvironment
  readonly #ports = new MeshPorts()
  readonly #waiting: { type: RayEvent['type']; resolve(event: RayEvent): void }[] = []

  private constructor(folder: string, environment: PythonEnvironment) {
    this.folder = folder
    this.environment = environment
    this.privileged = createPrivileged({ owner: this.owner, stateDir: join(folder, 'state') })
    this.#host = { privileged: this.privileged, environment, lastStartWorked: false }
  }

  static async create(): Promise<TestCluster> {
    const environment = await findEnvironment()
    if (environment === undefined) throw new Error('no Python environment')
    return new TestCluster(await mkdtemp(join(tmpdir(), 'swarm-ray-')), environment)
  }

  /**
   * Makes networks and sandboxes of `count` members, all at the same time. `files` is the working directory. The first
   * member runs the head.
   */
  async prepare(count: number, files: Record<string, string>, memoryMib = 900, cpus = 2): Promise<void> {
    for (let index = 1; index <= count; index += 1) this.members.push(await this.#addMember(index, files))
    const sandboxes = this.members.map(async ({ ray, name, workDir, folder: logDir }) => {
      const place = { name, limits: leaseLimits(memoryMib, cpus), gpus: [], gpuCount: 0, workDir, logDir }
      await ray.prepare(place)
      await this.privileged.attachWork(name)
    })
    await Promise.all([...sandboxes, this.#connectAll()])
  }

  /** Starts Ray on all members. */
  async start(
    env: Record<string, string> = {},
    more: Pick<StartOptions, 'importsDataAhead' | 'perNode' | 'programAhead'> = {}
  ): Promise<void> {
    await Promise.all(
      this.members.map(async ({ ray, address }, index) => {
        const start = { token: this.token, headAddress: HEAD, provider: `peer${index + 1}`, env, ...more }
        await (index === 0 ? ray.startHead(start) : ray.startWorker({ ...start, nodeIp: address }))
      })
    )
  }

  /** Resolves with the first event of this type, even if it has happened already. */
  async event(type: RayEvent['type']): Promise<RayEvent> {
    const past = this.events.find((event) => event.type === type)
    return past ?? (await new Promise((resolve) => this.#waiting.push({ type, resolve })))
  }

  async remove(): Promise<void> {
    await Promise.all(this.members.map(({ ray }) => ray.stop()))
    await this.privileged.sweep([])
    await rm(this.folder, { recursive: true, force: true })
  }

  async #addMember(index: number, files: Record<string, string>): Promise<TestMember> {
    const name = randomBytes(5).toString('hex')
    const folder = join(this.folder, `member${index}`)
    const workDir = join(folder, 'work')
    await mkdir(workDir, { recursive: true })
    for (const [path, content] of Object.entries(files)) await writeFile(join(workDir, path), content)
    const keys = generateWireguardKeys()
    const listenPort = await this.#ports.take()
    const address = `100.64.0.${index}`
    await this.privileged.createNetwork({ name, privateKey: keys.privateKey, listenPort })
    const allowedIps = [`${address}/32`, ...(index === 1 ? [`${HEAD}/32`] : [])]
    const peer = { publicKey: keys.publicKey, endpoint: { address: '127.0.0.1', port: listenPort }, allowedIps }
    const key = `lease${index}`
    const ray = new RayLease(this.#host, key, (event) => this.#onEvent({ ...event, key }))
    return { key, ray, name, address, peer, folder, workDir, log: (file) => join(folder, file) }
  }

  /**
   * Connects the members one after the other. A member ignores peers that it does not know yet, and WireGuard would try
   * again only after 5 s.
   */
  async #connectAll(): Promise<void> {
    for (const member of this.members) await this.#connect(member)
  }

  /** Sets a member's addresses and peers. In each pair the later member initiates the handshake. */
  async #connect(member: TestMember): Promise<void> {
    const position = this.members.indexOf(member)
    const cidrs = [`${member.address}/16`, ...(position === 0 ? [`${HEAD}/32`] : [])]
    await this.privileged.assignAddresses(member.name, cidrs)
    await this.privileged.setPeers(
      member.name,
      this.members
        .filter((other) => other !== member)
        .map(({ peer }, index) => {
          const { endpoint, ...passive } = peer
          return index < position ? { ...passive, endpoint } : passive
        })
    )
  }

  #onEvent(event: RayEvent & { key: string }): void {
    this.events.push(event)
    for (const { type, resolve } of this.#waiting) if (event.type === type) resolve(event)
  }
}
