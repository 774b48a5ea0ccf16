import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { streamPair } from '@libp2p/utils'
import test, { type ExecutionContext } from 'ava'
import type { SwarmEvent } from '../../../protocol/effects.ts'
import { sealEnvelope } from '../../../protocol/messages/envelope.ts'
import type { Signed, UnitTime } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { PROOF_COUNTS_MS } from '../../../protocol/reputation/proof.ts'
import type { LogEvent } from '../../core/events/events.ts'
import { type ServerOptions, TransferServer } from '../../files/transfer/server.ts'
import { createIdentity, createVerify, type Identity } from '../../network/p2p/identity.ts'
import { DoubleLeases } from './double-leases.ts'
import { Proofs } from './proofs.ts'
import { Witness } from './witness.ts'

const network = 'test'
const verify = createVerify()
const NOW = 1_770_000_000_000
const JOB = 'j-0011223344556677'

function time(provider: Identity, commit: string, sinceAt: number, forMs: number): Signed<UnitTime> {
  const body: UnitTime = { type: 'unitTime', units: ['GPU-1'], commit, sinceAt, untilAt: sinceAt + forMs }
  const signed = { from: provider.peer, issuedAt: NOW, expiresAt: NOW + 60_000, body }
  return { ...signed, bytes: sealEnvelope(signed, { network, sign: provider.sign }) }
}

/** Nodes that are all connected with each other. */
class Nodes {
  readonly #t: ExecutionContext
  readonly #servers = new Map<string, TransferServer>()
  wallMs = NOW

  constructor(t: ExecutionContext) {
    this.#t = t
  }

  start({ peer: self }: Identity = createIdentity(), signedUntil: Record<string, number> = {}) {
    const dir = mkdtempSync(join(tmpdir(), 'swarm-promises-'))
    const options = { file: join(dir, 'proofs.json'), network, verify, now: () => this.wallMs }
    const proofs = new Proofs(options)
    const witness = new Witness({ ...options, proofs })
    const ends: Record<string, unknown> = {}
    const state = { requester: { jobs: { [JOB]: { ends } } }, provider: { table: { signedUntil } } }
    let listener = (_: LogEvent): void => {}
    const emitted: SwarmEvent[] = []
    const lost = {}
    const heard = Promise.withResolvers<SwarmEvent>()
    const promises = new DoubleLeases({
      self,
      network,
      verify,
      witness,
      proofs,
      connectedMs: 0,
      report: ({ type, ...reported }) => type === 'brokenPromises' && Object.assign(lost, reported),
      stateOf: () => state as unknown as PeerState,
      events: {
        subscribe: (added) => {
          listener = added
          return () => {}
        },
        emit: (event) => {
          emitted.push(event)
          heard.resolve(event)
        }
      },
      p2p: {
        peers: () => [...this.#servers.keys()].map((peer) => ({ peer, addrs: [], connected: peer !== self })),
        openStream: async (to) => {
          const [near, far] = await streamPair()
          void this.#servers.get(to)?.serve(far, self)
          return near
        }
      }
    })
    const server = new TransferServer({
      promises: (request, from) => promises.handleRequest(request, from),
      emit: () => {}
    } as Partial<ServerOptions> as ServerOptions)
    this.#servers.set(self, server)
    this.#t.teardown(() => {
      promises.stop()
      server.stop()
      rmSync(dir, { recursive: true })
    })
    return {
      promises,
      proofs,
      emitted,
      lost,
      heard: heard.promise,
      again: () => new Proofs(options),
      /** A job of this node has ended, and this is what its provider signed. */
      ended: (signed: Signed<UnitTime>) => {
        ends[`1/${signed.from}`] = { end: { receipt: { body: { unitTime: signed } } } }
        listener({ event: 'receipt:countersigned', job: JOB, attempt: 1, peer: signed.from } as unknown as LogEvent)
      }
    }
  }
}

test('two requesters of a GPU that was leased twice both get the proof, although they do not know each other', async (t) => {
  const nodes = new Nodes(t)
  const provider = createIdentity()
  const one = nodes.start()
  nodes.start()
  const other = nodes.start()
  one.ended(time(provider, 'aa'.repeat(32), NOW, 60_000))
  other.ended(time(provider, 'bb'.repeat(32), NOW + 50_000, 60_000))
  for (const node of [one, other]) {
    t.like(await node.heard, { event: 'promise:broken', peer: provider.peer, unit: 'GPU-1', forMs: 10_000 })
    t.is(node.proofs.of(provider.peer)?.forMs, 10_000)
    t.deepEqual(node.lost, { broken: { [provider.peer]: NOW + 60_000 + PROOF_COUNTS_MS } })
    t.is(node.again().of(provider.peer)?.forMs, 10_000, 'also after a restart')
  }
  nodes.wallMs += PROOF_COUNTS_MS + 120_000
  t.deepEqual(one.proofs.all, [], 'it ends')
})

test('an honest provider and forged messages give no proof', (t) => {
  const provider = createIdentity()
  const liar = createIdentity()
  const witness = new Nodes(t).start()
  const text = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString('base64')
  const forged = { ...time(provider, 'cc'.repeat(32), NOW, 60_000), bytes: undefined } as never
  for (const shown of [
    text(time(provider, 'aa'.repeat(32), NOW, 60_000).bytes),
    text(time(provider, 'bb'.repeat(32), NOW + 60_000, 60_000).bytes),
    text(sealEnvelope(forged, { network, sign: liar.sign })),
    'no base64'
  ]) {
    const request = {
      kind: 'promise',
      job: '',
      attempt: 0,
      provider: provider.peer,
      time: shown,
      proof: shown
    } as const
    t.deepEqual(witness.promises.handleRequest(request, liar.peer), { proof: '', latest: '' })
  }
  t.deepEqual(witness.emitted, [])
})

test('a provider whose data folder is an older copy hears of it from others and tells its owner', async (t) => {
  const nodes = new Nodes(t)
  const provider = createIdentity()
  const requester = nodes.start()
  requester.ended(time(provider, 'aa'.repeat(32), NOW, 60_000))
  const restored = nodes.start(provider, { 'GPU-1': NOW - 86_400_000 })
  t.like(await restored.heard, { event: 'journal:older', untilAt: NOW + 60_000 })
  t.regex(
    restored.promises.warnings.join(),
    /data directory is an outdated copy: jobs and receipts up to 2026-02-02 02:41 UTC/
  )
  t.deepEqual(requester.promises.warnings, [])
})

test('a provider against which there is a proof hears of it too, since its key may have been copied', async (t) => {
  const nodes = new Nodes(t)
  const provider = createIdentity()
  const requester = nodes.start()
  requester.ended(time(provider, 'aa'.repeat(32), NOW, 60_000))
  requester.ended(time(provider, 'bb'.repeat(32), NOW + 50_000, 60_000))
  const own = nodes.start(provider, { 'GPU-1': NOW + 110_000 })
  t.like(await own.heard, { event: 'promise:broken', peer: provider.peer })
  t.regex(own.promises.warnings.join(), /leased GPU-1 to two jobs at the same time.* swarm key new/)
})
