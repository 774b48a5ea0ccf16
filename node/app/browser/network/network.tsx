/** Who is in the network, how far away, and what is free right now. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { NodeStatus, ProviderListing, ProviderQueryResult } from '../../../jobs/node.ts'
import { isDirect } from '../../../network/direct.ts'
import type { PeerView } from '../../../network/p2p/p2p.ts'
import { coresAndMemory, units } from '../../format/gpus.ts'
import { count, hours, priceText } from '../../format/units.ts'
import { useLive } from '../api.tsx'
import { EVERYBODY, kindsOf, leastText } from './kinds.ts'
import { Button } from '../parts/controls.tsx'
import { Card, Empty, Failed, Metric, Table, Theirs } from '../parts/layout.tsx'
import { sandboxText } from '../../format/sandbox.ts'
import { poolLine, unitCounts, withoutPoolProviders } from '../../format/pools.ts'

const PEERS_MS = 4000
/** A search asks other nodes. */
const SEARCH_MS = 20_000
const SHOWN = 50
const MOST_KINDS = 8

export function Network({ status }: { status: NodeStatus }): JSX.Element {
  const { data, failure } = useLive<ProviderQueryResult>('providers/search', SEARCH_MS, EVERYBODY)
  const { data: known } = useLive<{ peers: PeerView[] }>('peers', PEERS_MS)
  const [most, setMost] = useState(SHOWN)
  const peers = new Map((known?.peers ?? []).map((peer) => [peer.peer, peer]))
  const providers = withoutPoolProviders(data?.providers ?? []).toSorted((a, b) => rank(b, peers) - rank(a, peers))
  return (
    <>
      <section class="hero">
        <div>
          <h1>Network</h1>
          <p>
            <Theirs>{status.network}</Theirs> has {count(providers.length, 'provider')}. This machine is connected to{' '}
            {`${count(status.connectedPeers, 'node')}.`}{' '}
            {status.reach !== undefined && <span class="muted">Reachable {status.reach.text}.</span>}
          </p>
        </div>
      </section>
      <Failed failure={failure} />
      <Free providers={providers} />
      <Card title="Providers">
        {data !== undefined && providers.length === 0 && (
          <Empty>No providers yet. Invite a friend on the home page.</Empty>
        )}
        <Table
          label="Providers"
          heads={['Provider', 'Resources', 'Free', 'Price/h', 'Connection', 'Your jobs']}
          rows={providers.slice(0, most).map((listing) => rowOf(listing, peers.get(listing.peer)))}
        />
        {providers.length > most && <Button onClick={() => setMost(most * 2)}>More providers</Button>}
      </Card>
    </>
  )
}

/** Those that are connected and have something free come first. */
function rank({ advert, pool, self, peer }: ProviderListing, peers: ReadonlyMap<string, PeerView>): number {
  return (self || peers.get(peer)?.connected === true ? 1000 : 0) + Math.min((pool ?? advert).freeUnits, 999)
}

function rowOf(listing: ProviderListing, connection: PeerView | undefined): Array<string | JSX.Element> {
  const { advert, self, friend, known, peer, pool } = listing
  const { free, all } = unitCounts(listing)
  const { name, region, units: offered, priceMicroPerGpuHour: price } = advert
  const whose = self ? 'this machine' : friend === undefined ? region : `owned by ${friend}`
  const sandbox = sandboxText(advert.versions)
  return [
    <span title={peer}>
      <Theirs>{name}</Theirs> <span class="muted">{whose}</span>
    </span>,
    <>
      <Theirs>{units(offered)}</Theirs> <span class="muted">{coresAndMemory(offered)}</span>
      {pool !== undefined && <p class="muted">Pool: {poolLine(pool)}</p>}
      {sandbox !== '' && (
        <details class="muted">
          <summary>Weaker sandbox</summary>
          {sandbox}
        </details>
      )}
    </>,
    <span class="unbroken">{`${free} of ${all}`}</span>,
    price === 0 ? 'free' : priceText(price, advert.payment?.currency),
    self ? '' : reached(connection),
    known === undefined ? '–' : `${known.jobs}, ${hours(known.unitMs)}${known.lost === 0 ? '' : `, ${known.lost} lost`}`
  ]
}

function reached(peer: PeerView | undefined): JSX.Element | string {
  if (peer?.connected !== true) return <span class="muted">not connected</span>
  const isRelayed = peer.addrs.length > 0 && !peer.addrs.some(isDirect)
  const how = isRelayed ? 'via a relay' : 'direct'
  return peer.rttMs === undefined ? how : `${how}, ${Math.ceil(peer.rttMs)} ms`
}

/** What there is of each kind. */
function Free({ providers }: { providers: readonly ProviderListing[] }): JSX.Element | null {
  const kinds = kindsOf(providers)
  if (kinds.length === 0) return null
  return (
    <Card
      title="On offer"
      about={
        <>
          By the providers' adverts, which can be minutes old. <a href="#/machines">Machines</a> has the current state
          of those that you know.
        </>
      }
    >
      <div class="levels">
        {kinds.slice(0, MOST_KINDS).map((kind) => (
          <Metric
            name={<Theirs>{kind.name}</Theirs>}
            value={String(kind.free)}
            more={`of ${kind.all}, ${leastText(kind)}`}
          />
        ))}
      </div>
    </Card>
  )
}
