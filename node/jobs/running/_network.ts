/** Whole nodes in one process for tests. Libp2p, level and transfers are real; only the work on the host is a double. */
import { randomBytes } from 'node:crypto'
import { mkdtempSync } from 'node:fs'
import { appendFile, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { EndCause, PLAIN_PROGRAM, type Requirements, type UnitOffer } from '../../../protocol/messages/messages.ts'
import { packDirectory } from '../../files/archive/pack.ts'
import { unpackArchive } from '../../files/archive/unpack.ts'
import { type Clock, systemClock } from '../../core/clock.ts'
import { omitUndefined } from '../../core/given.ts'
import { resolveConfig } from '../../core/config/index.ts'
import { pollUntilReady } from '../../files/transfer/ask.ts'
import { isTransient, TransferError } from '../../files/transfer/errors.ts'
import { attemptOwner } from '../../files/transfer/blobs.ts'
import { createNode } from '../create.ts'
import type { NodeOverrides } from './assembly/overrides.ts'
import type { WorkEffect } from '../../network/interpreter/world.ts'
import type { JobSubmission } from '../job.ts'
import type { SwarmNode } from '../node.ts'
import { LiveLog } from '../../files/logs/live-log.ts'
import type { LocalLease } from '../../files/transfer/local.ts'
import { PairFeed } from '../../files/transfer/pair-feed.ts'
import { UsageFeed } from '../../core/usage/feed.ts'
import type { WorkRuntime } from '../../lease/work/work.ts'
import type { WorkContext } from './host/work.ts'
import { swarmVersion } from '../../core/installation.ts'

/** What the doubles of a test do. */
export interface Stage {
  /**
   * Plays the program on the lead: `print` writes a line to its log, `dir` has its files, and the number returned is its
   * exit code.
   */
  program: (print: (line: string) => Promise<void>, env: Record<string, string>, dir: string) => Promise<number>
  /** A server on loopback that answers on every port of the program. */
  serverPort?: number
  /** Size of the file of random bytes that each member leaves in its output. Default: 0 */
  outputBytes?: number
}

/** The work of one lease. */
interface LeaseWork {
  effect: Extract<WorkEffect, { type: 'prepareWork' }>
  dir: string
  archive: Promise<void>
  log?: LiveLog
  paths: PairFeed
  usage: UsageFeed
  stopped: AbortController
}

function partsOf({ log, paths, usage }: LeaseWork, { serverPort }: Stage): LocalLease {
  const none = async (): Promise<never> => {
    throw new Error('a double has nothing to connect to')
  }
  return {
    program: { log },
    paths,
    usage: { feed: usage },
    environment: {
      get lock() {
        return none()
      },
      wheel: async () => undefined
    },
    ray: { dashboard: none },
    attachments: { open: none },
    ports: { connect: serverPort === undefined ? none : async () => connect(serverPort, '127.0.0.1') }
  }
}

/** A work runtime that needs neither root nor Ray. It reports what the real one reports, and moves real files. */
export function doubleWork(stage: Stage): (context: WorkContext) => WorkRuntime {
  return ({ self, client, blobs, clock, report, emit, config }) => {
    const works = new Map<string, LeaseWork>()
    const prepare = async (effect: LeaseWork['effect']): Promise<void> => {
      const { lease, epoch, requester, job, attempt, archive: blob } = effect
      // Synchronous, so that a spare's stop cannot overtake it.
      const dir = mkdtempSync(join(config.dataDir, 'double-'))
      const stopped = new AbortController()
      const archive = client
        .fetchBlob({ kind: 'work', job, attempt, blob }, [requester], join(dir, 'archive'), stopped.signal)
        .then(async () => {
          await unpackArchive(join(dir, 'archive'), join(dir, 'work'), { sha256: blob.sha256 })
        })
      archive.catch((error: unknown) => {
        if (!stopped.signal.aborted)
          report({
            type: 'workFailed',
            lease,
            epoch,
            cause: EndCause.preparing,
            detail: (error as Error).message,
            lastLines: []
          })
      })
      works.set(lease, {
        effect,
        dir,
        archive,
        paths: new PairFeed(),
        usage: new UsageFeed([], () => clock.wallMs()),
        stopped
      })
      report({
        type: 'prepared',
        lease,
        epoch,
        publicKey: new Uint8Array(32).fill(7),
        endpoints: [{ address: '127.0.0.1', port: 51820 }]
      })
    }
    const run = async (effect: Extract<WorkEffect, { type: 'startProgram' }>, work: LeaseWork): Promise<void> => {
      const { lease, epoch, requester } = effect
      const { job, attempt } = work.effect
      const { signal } = work.stopped
      // Like a real provider, wait for a requester that is away. At the end of a test, it may be the first to close.
      const env = await pollUntilReady(
        async () => await client.fetchEnv(requester, job, attempt, signal),
        (error) => !(error instanceof TransferError) || isTransient(error),
        signal
      )
      const file = join(work.dir, 'program.log')
      await writeFile(file, '')
      const log = new LiveLog(file)
      work.log = log
      emit({ event: 'program:running', job, attempt, epoch })
      const print = async (line: string): Promise<void> => {
        if (work.stopped.signal.aborted) return
        await appendFile(file, `${line}\n`)
        log.wake()
      }
      const code = await stage.program(print, env, join(work.dir, 'work'))
      log.complete()
      emit({ event: 'program:ended', job, attempt, epoch, exitCode: code })
      if (work.stopped.signal.aborted) return
      const cause = code === 0 ? EndCause.succeeded : EndCause.failed
      report({
        type: 'programExited',
        lease,
        epoch,
        outcome: { cause, exitCode: code, signal: '', peer: self, detail: '', lastLines: [] }
      })
    }
    const stop = async ({ lease, epoch, pack }: Extract<WorkEffect, { type: 'stopWork' }>): Promise<void> => {
      const work = works.get(lease)
      works.delete(lease)
      work?.stopped.abort()
      work?.paths.end()
      work?.usage.end()
      await work?.archive.catch(() => {})
      if (work === undefined || !pack)
        return report({ type: 'stopped', lease, epoch, output: undefined, log: undefined })
      const owner = attemptOwner(work.effect.job, work.effect.attempt)
      const from = join(work.dir, 'output')
      await mkdir(from)
      await writeFile(join(from, 'made-by.txt'), config.name)
      await writeFile(join(from, 'random.bin'), randomBytes(stage.outputBytes ?? 0))
      const { file, sha256, sizeBytes } = await packDirectory(from, { into: work.dir })
      const output = { sha256, sizeBytes }
      await blobs.adopt(file, output, owner, clock.wallMs())
      work.log?.complete()
      const log = work.log === undefined ? undefined : await blobs.copyIn(work.log.file, owner, clock.wallMs())
      await rm(work.dir, { recursive: true })
      report({ type: 'stopped', lease, epoch, output, log })
    }
    return {
      handle(effect) {
        const { lease, epoch } = effect
        const work = works.get(lease)
        switch (effect.type) {
          case 'prepareWork':
            return void prepare(effect)
          case 'stopWork':
            return void stop(effect)
          case 'openTunnel':
            report({ type: 'tunnelOpen', lease, epoch, peer: effect.peer.peer })
            return report({ type: 'tunnelUp', lease, epoch, peer: effect.peer.peer })
          case 'startWork':
            if (effect.role === 'head') report({ type: 'headListening', lease, epoch })
            return void work?.archive.then(
              () => report({ type: 'workReady', lease, epoch }),
              () => {}
            )
          case 'startProgram':
            if (work === undefined) return undefined
            return void run(effect, work).catch((error: unknown) => {
              // A job can be stopped while its variables are fetched.
              if (!work.stopped.signal.aborted) throw error
            })
          case 'joinMesh':
          case 'changeMembers':
          case 'joinCluster':
          case 'closeTunnel':
            return undefined
        }
      },
      lease(job, attempt) {
        const work = works.get(`${job}/${attempt}`)
        return work && partsOf(work, stage)
      },
      limitPower: async () => {},
      close: async () => {
        for (const { stopped } of works.values()) stopped.abort()
        await Promise.all(
          [...works.values()].map(async ({ archive }) => {
            await archive.catch(() => {})
          })
        )
      }
    }
  }
}

export const unit: UnitOffer = {
  unit: 'cpu:0',
  model: 'cpu',
  vramMib: 0,
  memoryGb: 0,
  claimed: false,
  cpus: 2,
  memoryMib: 2048
}

/** A job of two nodes without GPUs. */
export const needs: Omit<Requirements, 'archiveBytes'> = {
  nodes: 2,
  gpus: undefined,
  cpus: 1,
  memoryMib: 256,
  region: '',
  maxPriceMicroPerGpuHour: 0,
  acceptClaimed: false,
  durationMs: 0,
  termMs: 600_000,
  ...PLAIN_PROGRAM,
  ray: '',
  python: ''
}

/** For tests that sum money: no month ends while they run. Not for `swarm run`, which needs the real time. */
export const MID_MONTH_CLOCK: Clock = { ...systemClock, wallMs: () => Date.UTC(2026, 5, 15) + systemClock.monoMs() }

/** The network of one test. Nodes have names; a node that crashed starts again under its name. */
export class TestNetwork {
  readonly dir: string
  readonly nodes = new Map<string, SwarmNode>()
  #crashes = new Map<string, AbortController>()
  #stage: Stage
  #overrides: NodeOverrides
  readonly name: string = `t${process.pid}-${Math.random().toString(36).slice(2, 8)}`

  constructor(dir: string, stage: Stage, overrides: NodeOverrides) {
    this.dir = dir
    this.#stage = stage
    this.#overrides = overrides
  }

  static async create(t: ExecutionContext, stage: Stage, overrides: NodeOverrides = {}): Promise<TestNetwork> {
    const dir = await mkdtemp(join(tmpdir(), 'swarm-network-'))
    const network = new TestNetwork(dir, stage, overrides)
    t.teardown(async () => {
      await Promise.all([...network.nodes.values()].map(async (node) => await node.close().catch(() => {})))
      // The work of a node that has crashed may still write.
      await rm(dir, { recursive: true, force: true, maxRetries: 20 })
    })
    return network
  }

  /** @param flags more settings of this node. The nodes are strangers, so `only` is `anyone`; empty gives the default */
  async start(
    name: string,
    role: 'provider' | 'requester',
    own: NodeOverrides = {},
    flags: Record<string, string> = {}
  ): Promise<SwarmNode> {
    const bootstrap = [...this.nodes.values()].flatMap((node) => node.provider.view().settings.addrs.slice(0, 1))
    const { only = 'anyone', name: nodeName = name, ...otherFlags } = flags
    const { config, sources } = resolveConfig({
      flags: {
        dataDir: join(this.dir, name),
        ...omitUndefined({ name: nodeName || undefined }),
        network: this.name,
        profile: 'testnet',
        listen: '/ip4/127.0.0.1/tcp/0',
        mdns: false,
        allow: '*',
        confine: false,
        ...(bootstrap.length === 0 ? {} : { bootstrap: bootstrap.join(',') }),
        ...omitUndefined({ only: only || undefined }),
        ...otherFlags
      }
    })
    const crash = new AbortController()
    this.#crashes.set(name, crash)
    const missing = role === 'provider' ? [] : ["this is a test's requester"]
    const node = await createNode({
      config,
      sources,
      version: swarmVersion(),
      overrides: {
        host: { privileged: undefined, environment: undefined, resources: undefined, missing, swept: [] },
        work: doubleWork(this.#stage),
        settings: {
          units: role === 'provider' ? [unit] : [],
          diskMib: 10_000,
          versions: { swarm: swarmVersion(), ray: '2.60.0', python: '3.11', arch: 'x64' }
        },
        failure: crash.signal,
        ...this.#overrides,
        ...own
      }
    })
    this.nodes.set(name, node)
    return node
  }

  /** Ends a node as a failed disk would: without ending leases or telling anybody. Its journal stays. */
  async crash(name: string): Promise<void> {
    const node = this.nodes.get(name)
    this.nodes.delete(name)
    this.#crashes.get(name)?.abort(new Error('crashed by the test'))
    await node?.closed.catch(() => {})
  }

  async submission(
    files: Record<string, string> = { 'main.py': 'print(1)' },
    more: Partial<JobSubmission> = {}
  ): Promise<JobSubmission> {
    const dir = await mkdtemp(join(this.dir, 'work-'))
    for (const [name, text] of Object.entries(files)) await writeFile(join(dir, name), text)
    return {
      name: 'test',
      needs,
      command: ['python', 'main.py'],
      source: { dir },
      env: { SECRET: 'canary-7f3a' },
      output: join(this.dir, 'results'),
      dryRun: false,
      confirm: false,
      // On a busy machine, providers and their bids are found late.
      waitMs: 60_000,
      times: { bidsMs: 30_000 },
      ...more
    }
  }
}
