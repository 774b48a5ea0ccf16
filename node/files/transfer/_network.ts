/** libp2p nodes on loopback for tests of transfers: one asks, the others serve. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { createHash, randomBytes } from 'node:crypto'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import type { ExecutionContext } from 'ava'
import type { Stream } from '@libp2p/interface'
import type { SwarmEvent } from '../../../protocol/effects.ts'
import type { Blob } from '../../../protocol/messages/messages.ts'
import type { ServedBlob } from '../blob/source.ts'
import { createMetrics } from '../../core/events/prometheus.ts'
import { createP2p } from '../../network/p2p/create-p2p.ts'
import { createIdentity } from '../../network/p2p/identity.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import { openStore } from '../../core/store/store.ts'
import { BlobStore } from './blobs.ts'
import { TransferClient } from './client.ts'
import type { LiveLog } from '../logs/live-log.ts'
import type { LocalResources, LocalLease } from './local.ts'
import type { UsageFeed } from '../../core/usage/feed.ts'
import type { PairFeed } from './pair-feed.ts'
import { NodeBlobs } from './node-blobs.ts'
import type { Access } from './access.ts'
import { TransferServer } from './server.ts'
import type { DirectUploads } from './direct-upload/provider.ts'

export const JOB = 'j-0123456789abcdef'
export const allowAll: Access = {
  mayFetchWork: () => true,
  mayFetchEnv: () => true,
  mayFetchLock: () => true,
  mayFetchBlob: () => true,
  mayReadLog: () => true,
  mayFollow: () => true,
  mayAttach: () => true
}
export const refuseAll: Access = {
  mayFetchWork: () => false,
  mayFetchEnv: () => false,
  mayFetchLock: () => false,
  mayFetchBlob: () => false,
  mayReadLog: () => false,
  mayFollow: () => false,
  mayAttach: () => false
}

const noPort = async (): Promise<never> => {
  throw new Error('there are no ports here')
}

/** A node without jobs. */
const nothing: LocalResources = {
  blob: () => undefined,
  env: async () => ({}),
  liveLog: () => undefined,
  lease: () => undefined,
  keep: async () => {
    throw new Error('there are no results here')
  }
}

function leaseOf({ log, paths, usage, lock, port = noPort, attach = noPort }: Serving): LocalLease {
  const lease = {
    program: { log },
    paths,
    usage: { feed: usage },
    environment: { lock },
    ports: { connect: port },
    attachments: { open: attach }
  }
  return lease as unknown as LocalLease
}

const network = `transfer-${process.pid}`

async function peer(t: ExecutionContext): Promise<P2p> {
  const p2p = await createP2p({
    network,
    identity: createIdentity(),
    profile: 'testnet',
    listen: ['/ip4/127.0.0.1/tcp/0'],
    mdns: false
  })
  await p2p.start()
  t.teardown(async () => await p2p.stop())
  return p2p
}

/** What a serving node has. */
export interface Serving {
  directUploads?: Pick<DirectUploads, 'serve'>
  access?: Access
  env?: Record<string, string>
  log?: LiveLog
  usage?: UsageFeed
  paths?: PairFeed
  /** A data set that is served under any digest. */
  data?: ServedBlob
  lock?: Promise<string>
  /** Puts a line between the client and these addresses, and returns where it begins. */
  line?: (addresses: string[]) => Promise<string[]>
  /** Opens a shell or SSH. */
  attach?: (program: string) => Promise<Duplex>
  /** Whether its owner lets nobody into running jobs. */
  isClosed?: boolean
  /** Connects to a port of a lease. */
  port?: (port: number, signal: AbortSignal) => Promise<Duplex>
  /** The client reaches it only after this. */
  reachable?: Promise<void>
  /** The only wheel that it has. */
  wheel?: Blob & { file: string }
}

export async function folder(t: ExecutionContext): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-transfer-'))
  t.teardown(() => rm(dir, { recursive: true, force: true }))
  return dir
}

/** A blob store, and a function that adds a file to it. */
export async function blobs(t: ExecutionContext): Promise<{
  store: BlobStore
  add: (bytes: Uint8Array, owner: string) => Promise<{ sha256: string; sizeBytes: number }>
}> {
  const dir = await folder(t)
  const level = await openStore({ dir })
  t.teardown(async () => await level.close())
  const store = new BlobStore(join(dir, 'blobs'), level.blobs)
  await store.open(Date.now())
  return {
    store,
    add: async (bytes, owner) => {
      const blob = { sha256: createHash('sha256').update(bytes).digest('hex'), sizeBytes: bytes.length }
      const file = join(dir, 'incoming')
      await writeFile(file, bytes)
      await store.adopt(file, blob, owner, Date.now())
      return blob
    }
  }
}

/** Starts a client node and a serving node for each entry of `servings`. */
export async function startNetwork(t: ExecutionContext, servings: Array<Serving & { blobs?: BlobStore }>) {
  const asker = await peer(t)
  const empty = (await blobs(t)).store
  const servers: P2p[] = []
  const reachable = new Map<string, Promise<void> | undefined>()
  const served: NodeBlobs[] = []
  const transferServers: TransferServer[] = []
  for (const serving of servings) {
    const p2p = await peer(t)
    const server = new TransferServer({
      directUploads: serving.directUploads ?? { serve: async () => {} },
      uploader: { serve: async () => {} },
      access: serving.access ?? allowAll,
      local: {
        ...nothing,
        env: async () => serving.env ?? {},
        liveLog: () => serving.log,
        lease: () => leaseOf(serving)
      },
      letsIn: () => serving.isClosed !== true,
      data: async () => [],
      service: async () => await noPort(),
      promises: () => ({}),
      measure: async () => await noPort(),
      storages: {
        ticket: () => '',
        serve: async (stream) => await stream.close()
      },
      saved: { serve: async (stream) => await stream.close(), serveChange: async (stream) => await stream.close() },
      spans: async () => [{ step: 'tunnel', startAt: 1, ms: 2 }],
      emit: () => {},
      metrics: createMetrics()
    })
    t.teardown(() => server.stop())
    transferServers.push(server)
    const bulk = new NodeBlobs({
      self: p2p.self,
      network: p2p,
      access: serving.access ?? allowAll,
      blobs: serving.blobs ?? empty,
      dataOf: async () => serving.data,
      wheelOf: async (_job, _attempt, digest) => (serving.wheel?.sha256 === digest ? serving.wheel : undefined),
      dataDir: (await blobs(t)).store.dir,
      blobCacheMib: 64,
      emit: () => {},
      metrics: createMetrics()
    })
    t.teardown(async () => await bulk.stop())
    served.push(bulk)
    p2p.handleStream(async (stream, from) => await server.serve(stream, from))
    p2p.handleBlobStream(async (stream, from) => await bulk.serve(stream, from))
    asker.learn(p2p.self, (await serving.line?.(p2p.addrs())) ?? p2p.addrs())
    reachable.set(p2p.self, serving.reachable)
    servers.push(p2p)
  }
  /** Streams that the client opened, so that a test can cut one. */
  const streams: Stream[] = []
  const recorded = (open: P2p['openStream']): P2p['openStream'] => {
    return async (to, signal) => {
      await reachable.get(to)
      const stream = await open(to, signal)
      streams.push(stream)
      return stream
    }
  }
  const opener = {
    self: asker.self,
    openStream: recorded(asker.openStream),
    openBlobStream: recorded(asker.openBlobStream)
  }
  const events: SwarmEvent[] = []
  const client = new TransferClient(opener, nothing, createMetrics(), (event) => void events.push(event))
  return { asker, client, servers, transferServers, served, streams, events, openBlobStream: opener.openBlobStream }
}

export const bytes = (length: number): Uint8Array => new Uint8Array(randomBytes(length))
