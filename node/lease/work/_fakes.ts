/**
 * For tests of the order in which a lease's work is done: the privileged verbs and Ray are doubles that note each call,
 * and the files are real.
 */
import { createHash } from 'node:crypto'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import type { ExecutionContext } from 'ava'
import type { SwarmEvent } from '../../../protocol/effects.ts'
import type { Report } from '../../../protocol/inputs.ts'
import type { Dataset, UnitOffer } from '../../../protocol/messages/messages.ts'
import { packDirectory } from '../../files/archive/pack.ts'
import { systemClock } from '../../core/clock.ts'
import type { Privileged } from '../../machine/privileged/verbs.ts'
import type { Driver, DriverExit } from '../runtime/driver.ts'
import type { RayNode } from '../runtime/lease.ts'
import type { RayEvent } from '../runtime/runtime.ts'
import type { BlobStore } from '../../files/transfer/blobs.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { MeshPorts } from '../../network/wireguard/ports.ts'
import type { WorkOptions } from './parts/options.ts'
import { createWork } from './work.ts'

export const JOB = 'j-0123456789abcdef'
export const lease = `${JOB}/1`
export const epoch = 7
const unit: UnitOffer = {
  unit: 'cpu:0',
  model: 'cpu',
  vramMib: 0,
  memoryGb: 0,
  claimed: false,
  cpus: 1,
  memoryMib: 1024
}

/** Steps that a test can hold back or make fail. Each step waits for its promise. */
export interface Gates {
  network?: Promise<void>
  sandbox?: Promise<void>
  archive?: Promise<void>
  start?: Promise<void>
  pack?: Promise<void>
  destroy?: () => Promise<void>
  /** With it, the owner wants a power limit. */
  power?: Promise<void>
  /** The job's command. Default: not known. */
  command?: string[]
  env?: Record<string, string>
  onLeaseCount?: (count: number) => void
  /** Ray has not started on this host yet. */
  isFirstRay?: boolean
  /** Free space of the disk, of 100 GB. Default: that of the host */
  freeMib?: () => number
  /** What a job with an image needs besides. */
  image?: Pick<WorkOptions, 'bulk' | 'images'> & { dataset: Dataset }
}

/** A work runtime on doubles. `done` lists everything that was done, in order. */
export async function testWork(t: ExecutionContext, gates: Gates = {}) {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-work-'))
  // A step that was under way when the test ended may still write there: then it is tried again.
  t.teardown(() => rm(dir, { recursive: true, force: true, maxRetries: 20 }))
  const { freeMib } = gates
  const source = join(dir, 'source')
  await mkdir(source)
  await writeFile(join(source, 'main.py'), 'print(1)\n')
  const packed = await packDirectory(source, { into: join(dir, 'packed') })

  const done: string[] = []
  const reports: Report[] = []
  const events: SwarmEvent[] = []
  const kept: string[] = []
  const waiting = new Map<string, PromiseWithResolvers<void>>()
  const exited = Promise.withResolvers<DriverExit>()
  const listener: { onEvent: (event: RayEvent) => void } = { onEvent: () => {} }

  const privileged = {
    level: 'full',
    createNetwork: async () => {
      done.push('network')
      await gates.network
    },
    assignAddresses: async (_: string, cidrs: string[]) => void done.push(`addresses ${cidrs[0]}`),
    setPeers: async (_: string, peers: unknown[]) => void done.push(`peers ${peers.length}`),
    attachWork: async () => {},
    attachVenv: async () => {},
    nameHosts: async () => {},
    oomKills: async () => 0,
    usage: async () => ({}),
    guardMemory: () => {},
    openPaths: () => Promise.reject(new Error('no probes in this test')),
    attachImage: async () => {},
    peerStats: async () => [],
    awaitsInput: async () => false,
    diskUsageMib: async () => 90_000,
    listen: async () => new Server(),
    limitPower: async (_: string, limits: Array<{ watts: number }>) => {
      await gates.power
      done.push(...limits.map(({ watts }) => `power ${watts}`))
    },
    destroy: async () => {
      done.push('destroy')
      await gates.destroy?.()
    }
  } as unknown as Privileged
  const graces: Array<number | undefined> = []
  const driver: Driver = {
    pid: 1,
    exited: exited.promise,
    input: new PassThrough(),
    begin: () => void done.push('driver begin'),
    stop: async (graceMs) => {
      done.push('driver stop')
      graces.push(graceMs)
      return await exited.promise
    }
  }
  const ray: RayNode = {
    prepare: async () => {
      done.push('sandbox')
      await gates.sandbox
    },
    startHead: async () => {
      done.push('head')
      await gates.start
    },
    startWorker: async () => {
      done.push('worker')
      await gates.start
    },
    demand: async () => {},
    lastStartWorked: () => gates.isFirstRay !== true,
    startDriver: async (options) => {
      if (options.waitsForRay === true) done.push('before Ray')
      done.push(`driver ${options.argv.join(' ')} ${JSON.stringify({ ...options.env, ...options.own })}`)
      await writeFile(options.logFile, 'hello\n')
      return driver
    },
    packOutput: async ({ file }) => {
      done.push('pack')
      await gates.pack
      await writeFile(file, 'packed')
      return { file, sha256: createHash('sha256').update('packed').digest('hex'), bytes: 6, tarBytes: 1024 }
    },
    startAttachment: async () => {
      throw new Error('none')
    },
    startSaver: async () => {
      throw new Error('none')
    },
    openDashboard: async () => {
      throw new Error('none')
    },
    kill: async () => void done.push('ray kill'),
    stop: async () => void done.push('ray stop')
  }
  const client = {
    fetchBlob: async (_: unknown, _holders: string[], file: string, signal: AbortSignal) => {
      await Promise.race([gates.archive, new Promise((_resolve, reject) => signal.addEventListener('abort', reject))])
      await writeFile(file, await readFile(packed.file))
    },
    fetchEnv: async () => ({ SECRET: 'x', ...gates.env })
  } as unknown as TransferClient
  const blobs = {
    adopt: async () => void kept.push('output'),
    copyIn: async (file: string) => {
      kept.push(await readFile(file, 'utf8'))
      return { sha256: 'log', sizeBytes: 6 }
    }
  } as unknown as BlobStore

  const work = createWork({
    self: 'me',
    dir: join(dir, 'work'),
    privileged,
    ray: (_, onEvent) => {
      listener.onEvent = onEvent
      return ray
    },
    ports: new MeshPorts(),
    meshAddresses: () => ({ addresses: ['127.0.0.1'], onLoopback: true, hasIpv6: false }),
    maxOutputBytes: () => 2 ** 20,
    maxGraceMs: 60_000,
    // Each test has a disk of its own.
    watches: { clearingUntil: 0 },
    ...(freeMib && {
      spaceOf: async () => ({ freeMib: freeMib(), totalMib: 100_000, freeFiles: 900_000, totalFiles: 1_000_000 })
    }),
    ...(gates.onLeaseCount && { onLeaseCount: gates.onLeaseCount }),
    devices: new Map(),
    powerLimits: () => (gates.power === undefined ? [] : [{ gpu: 'GPU-a', watts: 250 }]),
    client,
    blobs,
    clock: systemClock,
    ...gates.image,
    leaseInfo: () => ({ requester: 'asker', driver: 'me', command: gates.command, image: gates.image?.dataset }),
    report: (report) => {
      reports.push(report)
      waiting.get(report.type)?.resolve()
    },
    emit: (event) => void events.push(event)
  })
  return {
    work,
    dir,
    done,
    reports,
    events,
    kept,
    graces,
    exit: exited.resolve,
    onRay: (event: RayEvent) => listener.onEvent(event),
    /** Resolves with the first report of a type, even if it came before the call. */
    reported: async <T extends Report['type']>(type: T): Promise<Extract<Report, { type: T }>> => {
      const found = (): Extract<Report, { type: T }> | undefined =>
        reports.find((report): report is Extract<Report, { type: T }> => report.type === type)
      if (found() === undefined) {
        const wait = Promise.withResolvers<void>()
        waiting.set(type, wait)
        await wait.promise
      }
      return found()!
    },
    prepare: () =>
      work.handle({
        type: 'prepareWork',
        lease,
        epoch,
        requester: 'asker',
        units: [unit],
        archive: { sha256: packed.sha256, sizeBytes: packed.sizeBytes },
        job: JOB,
        attempt: 1,
        trace: 'trace-1'
      }),
    join: () =>
      work.handle({
        type: 'joinMesh',
        lease,
        epoch,
        self: 'me',
        members: [{ peer: 'me', index: 1, name: 'me' }],
        head: 'me'
      }),
    start: (role: 'head' | 'worker' = 'head') =>
      work.handle({ type: 'startWork', lease, epoch, role, token: new Uint8Array(32).fill(1) }),
    stop: (pack: boolean, graceMs?: number) =>
      work.handle({ type: 'stopWork', lease, epoch, pack, ...(graceMs === undefined ? {} : { graceMs }) })
  }
}
