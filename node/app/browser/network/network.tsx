/** The network's providers, with their latency and free capacity. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { NodeStatus, ProviderListing, ProviderQueryResult } from '../../../jobs/node.ts'
import { isDirect } from '../../../network/direct.ts'
import type { PeerView } from '../../../network/p2p/p2p.ts'
import { coresAndMemory, units } from '../../format/gpus.ts'
import { count, hours, priceText } from '../../format/units.ts'
import { useLive } from '../api.tsx'
import { ALL_PROVIDERS_QUERY, kindsOf, pricesText } from './kinds.ts'
import { Members } from './members.tsx'
import { GpuHours } from './usage.tsx'
import { Button } from '../parts/controls.tsx'
import { Card, Empty, ErrorNotice, Metric, Table, UntrustedText } from '../parts/layout.tsx'
import { sandboxText } from '../../format/sandbox.ts'
import { poolLine, unitCounts, withoutPoolProviders } from '../../format/pools.ts'

const PEERS_POLL_MS = 4000
/** Polled less often, because each search queries other nodes. */
const SEARCH_POLL_MS = 20_000
const INITIAL_ROW_LIMIT = 50
const MAX_HARDWARE_KINDS = 8

export function Network({ status }: { status: NodeStatus }): JSX.Element {
  const { data, failure } = useLive<ProviderQueryResult>('providers/search', SEARCH_POLL_MS, ALL_PROVIDERS_QUERY)
  const { data: peerList } = useLive<{ peers: PeerView[] }>('peers', PEERS_POLL_MS)
  const [rowLimit, setRowLimit] = useState(INITIAL_ROW_LIMIT)
  const peers = new Map((peerList?.peers ?? []).map((peer) => [peer.peer, peer]))
  const providers = withoutPoolProviders(data?.providers ?? []).toSorted((a, b) => rank(b, peers) - rank(a, peers))
  return (
    <>
      <section class="hero">
        <div>
          <h1>Network</h1>
          <p>
            <UntrustedText>{status.network}</UntrustedText> has {count(providers.length, 'provider')}. This machine is
            connected to {`${count(status.connectedPeers, 'node')}.`}{' '}
            <span class="muted">Reachable {status.reach.text}.</span>
          </p>
        </div>
      </section>
      <ErrorNotice failure={failure} />
      <FreeCapacity providers={providers} />
      <Card title="Providers">
        {data !== undefined && providers.length === 0 && (
          <Empty>No providers yet. Invite a friend on the home page.</Empty>
        )}
        <Table
          label="Providers"
          heads={['Provider', 'Resources', 'Free', 'Price/h', 'Connection', 'Your jobs']}
          rows={providers.slice(0, rowLimit)}
          keyOf={({ peer }) => peer}
          cells={(listing) => rowOf(listing, peers.get(listing.peer))}
        />
        {providers.length > rowLimit && <Button onClick={() => setRowLimit(rowLimit * 2)}>More providers</Button>}
      </Card>
      {status.membership?.role === 'member' && <GpuHours />}
      {status.membership?.role === 'member' && <Members />}
    </>
  )
}

/** The sort key: connected providers first, then by free units. */
function rank({ advert, pool, self, peer }: ProviderListing, peers: ReadonlyMap<string, PeerView>): number {
  return (self || peers.get(peer)?.connected === true ? 1000 : 0) + Math.min((pool ?? advert).freeUnits, 999)
}

function rowOf(listing: ProviderListing, connection: PeerView | undefined): Array<string | JSX.Element> {
  const { advert, self, friend, known: history, peer, pool } = listing
  const { free, all } = unitCounts(listing)
  const { name, region, units: offered, priceMicroPerGpuHour: price } = advert
  const ownerOrRegion = self ? 'this machine' : friend === undefined ? region : `owned by ${friend}`
  const sandbox = sandboxText(advert.versions)
  return [
    <span title={peer}>
      <UntrustedText>{name}</UntrustedText> <span class="muted">{ownerOrRegion}</span>
    </span>,
    <>
      <UntrustedText>{units(offered)}</UntrustedText> <span class="muted">{coresAndMemory(offered)}</span>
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
    self ? '' : connectionText(connection),
    history === undefined
      ? '–'
      : `${history.jobs}, ${hours(history.unitMs)}${history.lost === 0 ? '' : `, ${history.lost} lost`}`
  ]
}

function connectionText(peer: PeerView | undefined): JSX.Element | string {
  if (peer?.connected !== true) return <span class="muted">not connected</span>
  const isRelayed = peer.addrs.length > 0 && !peer.addrs.some(isDirect)
  const route = isRelayed ? 'via a relay' : 'direct'
  return peer.rttMs === undefined ? route : `${route}, ${Math.ceil(peer.rttMs)} ms`
}

/** The free capacity of each type of hardware. */
function FreeCapacity({ providers }: { providers: readonly ProviderListing[] }): JSX.Element | null {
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
        {kinds.slice(0, MAX_HARDWARE_KINDS).map((kind) => (
          <Metric
            name={<UntrustedText>{kind.name}</UntrustedText>}
            value={String(kind.free)}
            more={`of ${kind.all}, ${pricesText(kind)}`}
          />
        ))}
      </div>
    </Card>
  )
}
