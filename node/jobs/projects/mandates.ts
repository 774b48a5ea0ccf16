/** A node's two parts in mandates: it issues one for its user's deputy, or it is a deputy and follows one. */
import { join } from 'node:path'
import type { Sign } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import type { Clock } from '../../core/clock.ts'
import type { Config } from '../../core/config/index.ts'
import { readProjectKey } from '../../core/config/project-key.ts'
import type { ClosedNetwork } from '../../core/networks/networks.ts'
import { confirmRecoveries, isOwnerOnly } from '../../core/state/recoveries.ts'
import { settleWithin } from '../../core/waiting.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import type { Tickets } from '../../network/members/tickets.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import { PeopleError, PeopleErrorCode } from '../people/errors.ts'
import type { PeopleNode } from '../people/people-node.ts'
import type { People } from '../people/people.ts'
import type { AdoptedMandate } from './adopted.ts'
import { DeputyKey } from './deputy-key.ts'
import { DeputyPass } from './deputy-pass.ts'
import { Issuer } from './issuer.ts'
import type { Mandate, Mandates } from './mandate.ts'
import type { ProjectNode } from './project-node.ts'
import { CHECK_INTERVAL_MS, sendRequest } from './request.ts'

/** How long `adopt` waits for connections to her friends. An offline one delays each session by this much. */
const CONNECT_WAIT_MS = 1000

export interface NodeMandatesOptions {
  config: Pick<Config, 'dataDir' | 'network' | 'only' | 'strict'>
  self: PeerId
  closedNetwork: ClosedNetwork | undefined
  managed: Tickets
  /** Set on a deputy's node. */
  adopted: AdoptedMandate | undefined
  store: People
  people: PeopleNode
  projects: Pick<ProjectNode, 'sendRevocation'>
  p2p: Pick<P2p, 'self' | 'addrs' | 'peers' | 'learn'>
  client: Pick<TransferClient, 'service'>
  sign: Sign
  clock: Clock
  name: () => string
  shownName: () => string | undefined
  stateOf: () => PeerState
}

export class NodeMandates implements Mandates {
  /** Set on a deputy's node. */
  readonly pass: DeputyPass | undefined
  readonly #options: NodeMandatesOptions
  readonly #key: DeputyKey
  readonly #issuer: Issuer
  #timer: NodeJS.Timeout | undefined

  constructor(options: NodeMandatesOptions) {
    const { config, self, closedNetwork, adopted, projects, clock } = options
    this.#options = options
    this.#key = new DeputyKey({
      ...options,
      file: join(config.dataDir, 'deputy-key.json'),
      network: config.network,
      secret: closedNetwork?.secret,
      providers: () => this.#providers(),
      send: async (peer, revocation) => await projects.sendRevocation({ peer, addrs: [] }, revocation)
    })
    this.#issuer = new Issuer({ ...options, key: this.#key })
    this.pass =
      adopted &&
      new DeputyPass({
        self,
        monoMs: () => clock.monoMs(),
        send: async (peer, pass) => await sendRequest(options, { peer, addrs: [] }, pass)
      })
    if (adopted?.current !== undefined) this.#follow(adopted.current)
  }

  start(): void {
    const check = (): void => void this.#check().catch(() => {})
    this.#learnAddresses()
    check()
    this.#key.outbox.start()
    this.#timer = setInterval(check, CHECK_INTERVAL_MS).unref()
  }

  stop(): void {
    clearInterval(this.#timer)
    this.#key.outbox.stop()
  }

  issue(): Mandate {
    return this.#issuer.issue()
  }

  async revoke(): Promise<void> {
    await this.#key.revoke()
  }

  onChange(listener: () => void): () => void {
    return this.#issuer.onChange(listener)
  }

  /** Call it when friends, bans or settings may have changed. */
  refresh(): void {
    this.#issuer.check()
  }

  async adopt(mandate: Mandate): Promise<void> {
    const { adopted, config } = this.#options
    if (adopted === undefined)
      throw new PeopleError(PeopleErrorCode.unknown, "this node was not started with a deputy's key")
    adopted.replace(mandate)
    // Nobody can confirm a recovery on a deputy, and the mandate restores all lists that it may have lost.
    if (isOwnerOnly(config.dataDir)) confirmRecoveries(config.dataDir)
    this.#follow(mandate)
    this.#learnAddresses()
    await settleWithin(CONNECT_WAIT_MS, this.#presentPass())
  }

  #follow(mandate: Mandate): void {
    const { config, store, people } = this.#options
    const key = readProjectKey(mandate.key)
    if (key !== undefined) this.pass?.use(key)
    Object.assign(config, { only: mandate.only, strict: mandate.strict })
    people.only = mandate.only
    store.adopt(mandate)
  }

  async #check(): Promise<void> {
    this.refresh()
    await this.#presentPass()
  }

  /** The machines that may know this user. In an open network, those are her contacts and those that she has used. */
  #providers(): PeerId[] {
    const { self, store, p2p, closedNetwork, stateOf } = this.#options
    const hasDealings = (peer: PeerId): boolean =>
      closedNetwork !== undefined ||
      Object.hasOwn(stateOf().standing.accounts, peer) ||
      store.removed.some(({ peers }) => peers.includes(peer))
    const connected = p2p.peers().flatMap(({ peer, connected }) => (connected ? peer : []))
    return [self, ...store.friendly, ...store.own, ...connected.filter(hasDealings)]
  }

  #learnAddresses(): void {
    const { adopted, people, p2p } = this.#options
    if (adopted?.current === undefined) return
    people.restoreAddresses()
    for (const { peer, addrs } of adopted.current.bootstrap) p2p.learn(peer, addrs)
  }

  /** A provider gives its advert only to a deputy that it knows. This also keeps the deputy connected to her friends. */
  async #presentPass(): Promise<void> {
    const { adopted } = this.#options
    if (adopted === undefined) return
    const machines = this.#providers().filter((peer) => peer !== adopted.user)
    await Promise.all(machines.map(async (peer) => await this.pass?.present(peer)))
  }
}
