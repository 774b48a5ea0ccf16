/**
 * Members of a gang on this host, for tests: each has a loopback address of its own, real job API servers and a real
 * store.
 */
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import type { SwarmEvent } from '../../../protocol/effects.ts'
import { systemClock } from '../../core/clock.ts'
import type { StorageInfo } from '../../lease/work/parts/context.ts'
import { LeaseStorage } from '../../lease/work/parts/storage.ts'
import { hostNetwork, listenOn } from '../job-api/_listener.ts'
import { JobApiServer } from '../job-api/server.ts'
import { MESH_JOB_API_PORT, MeshAgent } from '../job-api/mesh-agent.ts'
import type { StorageSource } from './restore.ts'
import { StoreRegistry } from './store-registry.ts'

export const JOB = 'j-0123456789abcdef'
let gangs = 0
let subnet: Promise<string> | undefined

/** Reserves a loopback /16 against other test processes, with an abstract socket that lasts until this one exits. */
async function reserveSubnet(): Promise<string> {
  for (let octet = 100; octet < 200; octet++) {
    try {
      await once(createServer().listen(`\0swarm-test-subnet-${octet}`).unref(), 'listening')
      return `127.${octet}`
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error
    }
  }
  throw new Error('other test processes have reserved all loopback subnets')
}

/** One member. Its stores outlive its job API servers. */
export interface GangMember {
  peer: string
  address: string
  disk: StoreRegistry
  storage: LeaseStorage
  /** The job API for its own processes. */
  own: JobApiServer
  url: string
  events: SwarmEvent[]
  /** Resolves with the first number of changes that the member reports. */
  changes: Promise<number>
  /** Closes its job API servers; it answers nobody then, as if its host were gone. */
  leave: () => Promise<void>
}

export interface GangOptions {
  attempt?: number
  maxBytes?: number
  /** Stores of the members of earlier attempts, by peer. */
  disks?: Map<string, StoreRegistry>
  holders?: string[]
  source?: StorageSource
  /**
   * How long holders are asked again.
   * @default 0: they are asked once
   */
  restoreTimeoutMs?: number
  /** How long a member may be silent. @default 10000, as in a real gang, so that a busy host loses nobody */
  silenceMs?: number
}

/**
 * Opens the job API servers of `peers`; the first is the head. Each gang has its own addresses, so that the real ports
 * are free.
 */
export async function openGang(t: ExecutionContext, peers: string[], options: GangOptions = {}): Promise<GangMember[]> {
  const { attempt = 1, maxBytes = 1e6, disks = new Map<string, StoreRegistry>() } = options
  const net = ++gangs
  const prefix = await (subnet ??= reserveSubnet())
  const members = peers.map((peer, at) => ({ peer, address: `${prefix}.${net}.${at + 1}` }))
  const info: StorageInfo = {
    requester: 'asker',
    head: peers[0] ?? '',
    retentionMs: 3_600_000,
    holders: options.holders ?? []
  }
  const none: StorageSource = {
    index: async () => await Promise.reject(new Error('away')),
    object: async () => await Promise.reject(new Error('away'))
  }
  return await Promise.all(
    members.map(async ({ peer, address }) => {
      const disk = disks.get(peer) ?? new StoreRegistry(await folder(t), systemClock)
      disks.set(peer, disk)
      const events: SwarmEvent[] = []
      const changes = Promise.withResolvers<number>()
      const own = new JobApiServer()
      const mesh = new JobApiServer({ bearer: () => 'secret' })
      const agent = new MeshAgent(hostNetwork, peer, () => 'secret')
      const storages = { stores: disk, maxBytes, source: () => options.source ?? none }
      const emit = (event: string, fields = {}): void => void events.push({ event, ...fields })
      const storage = new LeaseStorage({
        self: peer,
        job: JOB,
        attempt,
        storages,
        clock: systemClock,
        emit,
        onChange: changes.resolve,
        ...(options.silenceMs === undefined ? {} : { silenceMs: options.silenceMs }),
        restoreTimeoutMs: options.restoreTimeoutMs ?? 0
      })
      storage.begin({ own, mesh, agent }, members, info)
      const leave = async (): Promise<void> => {
        own.close()
        mesh.close()
        agent.close()
        await storage.close()
      }
      t.teardown(leave)
      mesh.serve(await listenOn(address, MESH_JOB_API_PORT))
      own.serve(await listenOn(address, 20080))
      return {
        peer,
        address,
        disk,
        storage,
        own,
        events,
        changes: changes.promise,
        leave,
        url: `http://${address}:20080/storage`
      }
    })
  )
}

async function folder(t: ExecutionContext): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-disk-'))
  t.teardown(async () => await rm(dir, { recursive: true, force: true }))
  return dir
}

/** Puts a file. Resolves with the status and the number of members that have the file. */
export async function put(url: string, body: string | Uint8Array): Promise<{ status: number; copies: number }> {
  const answer = await fetch(url, { method: 'PUT', body: body as string })
  const { copies = 0 } = (await answer.json()) as { copies?: number }
  return { status: answer.status, copies }
}

/** The text at a URL, or the status of a refusal. */
export async function get(url: string, range?: string): Promise<string | number> {
  const answer = await fetch(url, range === undefined ? {} : { headers: { range } })
  const text = await answer.text()
  return answer.ok ? text : answer.status
}

/** Names and sizes of a listing, or the status of a refusal. */
export async function list(url: string): Promise<string[] | number> {
  const answer = await fetch(url)
  if (!answer.ok) return answer.status
  const all = (await answer.json()) as Array<{ name: string; type: string; size: number }>
  return all.map(({ name, type, size }) => (type === 'file' ? `${name} ${size}` : `${name}/`))
}
