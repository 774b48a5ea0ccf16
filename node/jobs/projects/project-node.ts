/**
 * Projects between nodes. Fresh machines of a project show their pass to friends of its owner, who take their jobs within its
 * limits, and the owner's node tells them when a key was withdrawn.
 */
import type { Duplex } from 'node:stream'
import type { Sign, Verify } from '../../../protocol/messages/envelope.ts'
import { EndCause, type PeerId } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { takesUnits } from '../../../protocol/provider/lease-phases.ts'
import { type ProjectKey, UNWELCOME, writeProjectKey } from '../../core/config/project-key.ts'
import type { Clock } from '../../core/clock.ts'
import type { LogEvent } from '../../core/events/events.ts'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { createIdentity } from '../../network/p2p/identity.ts'
import { withoutPeer } from '../../network/p2p/addresses.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import { PeopleError, PeopleErrorCode } from '../people/errors.ts'
import { oneLine, readOneLine } from '../people/one-line.ts'
import type { Machine, People } from '../people/people.ts'
import { openPass, type Pass, readGrant, signGrant, signPass } from './grant.ts'
import type { Guests } from './guests.ts'
import type { OwnProject, OwnProjects } from './own-projects.ts'

/** In place of the key of an invitation. Versions without projects refuse it. */
const KEY = 'project'
const MEET_MS = 10_000
/** How often a node looks whether a project has used up its hours, and tells others what they have not heard. */
const LOOK_MS = 10_000
/** A machine that was restarted, or comes back after a while, takes the project's jobs again. */
const SHOW_MS = 5 * 60_000
/** More addresses make the key longer. The first ones are the best. */
const MAX_ADDRS = 3
const MAX_MACHINES = 64

export interface ProjectNodeOptions {
  network: string
  /** Of a closed network. */
  secret?: Uint8Array | undefined
  /** The key of the project for which this node works. */
  key?: ProjectKey | undefined
  own: OwnProjects
  guests: Guests
  people: Pick<People, 'view'>
  p2p: Pick<P2p, 'self' | 'addrs' | 'learn'>
  client: Pick<TransferClient, 'service'>
  sign: Sign
  verify: Verify
  clock: Clock
  stateOf: () => PeerState
  /** Called when other nodes may run jobs here than before. */
  onChange: () => void
  /** Ends the jobs of these nodes that run here. */
  endJobs: (requesters: PeerId[]) => void
  /** For tests: gets the periodic check, which then has no timer. */
  takeCheck?: ((check: () => Promise<void>) => void) | undefined
}

/** What a machine has answered to the pass of this node. `why` is there if it takes no jobs of the project. */
interface Shown {
  at: number
  why?: string
}

export class ProjectNode {
  readonly #options: ProjectNodeOptions
  readonly #shown = new Map<PeerId, Shown>()
  #timer: NodeJS.Timeout | undefined

  constructor(options: ProjectNodeOptions) {
    this.#options = options
  }

  /** The projects of this node's owner whose keys can be used. */
  get view(): OwnProject[] {
    return this.#options.own.view
  }

  /** Machines that take the jobs of this node because it works for a project. */
  get machines(): Array<{ peer: PeerId; name: string }> {
    const open = [...this.#shown].filter(([, { why }]) => why === undefined)
    return open.map(([peer]) => ({ peer, name: `…${peer.slice(-8)}` }))
  }

  /** What is wrong with the project for which this node works, for people. */
  get warnings(): string[] {
    const { key } = this.#options
    if (key === undefined || this.machines.length > 0) return []
    const reasons = [...new Set([...this.#shown.values()].map(({ why = '' }) => why))]
    return [`${UNWELCOME} ${readGrant(key.grant)?.name ?? ''}: ${reasons.join('; ')}`]
  }

  /** Shows the pass of this node to all machines of its project, and goes on with all that is to be done from time to time. */
  async start(): Promise<void> {
    await this.#show()
    const { takeCheck } = this.#options
    if (takeCheck !== undefined) return takeCheck(async () => await this.#look())
    this.#timer = setInterval(() => void this.#look().catch(() => {}), LOOK_MS).unref()
  }

  stop(): void {
    clearInterval(this.#timer)
  }

  /**
   * Makes a project, whose key lets fresh machines use those of friends, and of this node's owner.
   * @returns the key @throws PeopleError
   */
  add({ name, unitMs, endsAt }: Pick<OwnProject, 'name' | 'unitMs' | 'endsAt'>): string {
    const { network, secret, own, people, p2p, sign, clock, stateOf } = this.#options
    const friends = people.view.friends.flatMap((friend) => friend.machines)
    const self = { peer: p2p.self, addrs: p2p.addrs('invitation').map(withoutPeer) }
    const entrances: Machine[] = [self, ...friends]
      .slice(0, MAX_MACHINES)
      .map(({ peer, addrs }) => ({ peer, addrs: addrs.slice(0, MAX_ADDRS) }))
    const isOffered = stateOf().provider.live.settings?.offering === true
    const machines = entrances.filter(({ peer }) => isOffered || peer !== p2p.self)
    if (friends.length === 0)
      throw new PeopleError(
        PeopleErrorCode.unknown,
        'you have no friends yet whose machines it could use: swarm invite NAME'
      )
    const seed = crypto.getRandomValues(new Uint8Array(32))
    const id = createIdentity(seed).peer
    const peers = machines.map(({ peer }) => peer)
    const granted = signGrant({ id, owner: p2p.self, name, network, machines: peers, unitMs, endsAt }, sign)
    own.add({ id, name, unitMs, endsAt, machines, createdAt: clock.wallMs() })
    return writeProjectKey({
      seed: Buffer.from(seed).toString('base64url'),
      ...granted,
      network,
      machines: entrances,
      ...(secret === undefined ? {} : { secret: Buffer.from(secret).toString('base64url') })
    })
  }

  /** Withdraws the key of a project. @returns machines that have not heard of it yet @throws PeopleError */
  async remove(name: string): Promise<{ project: OwnProject; untold: PeerId[] }> {
    const project = this.#options.own.withdraw(name)
    await this.#tellWithdrawn()
    return { project, untold: this.#options.own.withdrawn.find(({ id }) => id === project.id)?.untold ?? [] }
  }

  /** Takes the connection of a node that shows a pass, or withdraws a key. Undefined if it comes for something else. */
  admit(key: string, from: PeerId): ((connection: Duplex) => void) | undefined {
    if (key !== KEY) return undefined
    return (connection) => {
      connection.on('error', () => {})
      readOneLine(connection, AbortSignal.timeout(MEET_MS))
        .then((asked) => connection.end(oneLine(this.#answer((asked ?? {}) as Partial<Pass & Withdrawal>, from))))
        .catch((error: Error) => connection.destroy(error))
    }
  }

  #answer({ grant, signature, pass, withdraw, endsAt }: Partial<Pass & Withdrawal>, from: PeerId): { why?: string } {
    const { guests, verify, onChange, people, p2p } = this.#options
    if (typeof withdraw === 'string' && Number.isSafeInteger(endsAt)) {
      // Strangers could fill the disk with withdrawals.
      const isKnown =
        from === p2p.self || people.view.friends.some(({ machines }) => machines.some(({ peer }) => peer === from))
      if (!isKnown) return { why: 'you are not a friend of this machine' }
      const peers = guests.withdraw(withdraw, from, Number(endsAt))
      onChange()
      this.#end(peers)
      return {}
    }
    if (typeof grant !== 'string' || typeof signature !== 'string' || typeof pass !== 'string')
      return { why: 'this is not a valid project pass' }
    const granted = openPass({ grant, signature, pass }, from, verify)
    if (granted === undefined) return { why: 'the project key is damaged' }
    const why = guests.admit(granted, from)
    if (why !== undefined) return { why }
    onChange()
    return {}
  }

  /** Counts what the nodes of projects use here. */
  onEvent({ event, job, attempt }: LogEvent): void {
    const { guests, stateOf, onChange } = this.#options
    if (event !== 'lease:ended') return
    const row = stateOf().provider.table.leases[`${job}/${attempt}`]
    const receipt = row?.end?.receipt?.body
    if (row === undefined || receipt === undefined || guests.projectOf(row.requester) === undefined) return
    const { startedAt, endedAt, unitMs, cause } = receipt
    // A thief who signs nothing is billed little, and has had the GPUs all the same. After a restart nobody knows for how long.
    const hadMs = cause === EndCause.restarted ? unitMs : (endedAt - startedAt) * row.grant.units.length
    guests.use(row.requester, hadMs)
    onChange()
  }

  async #look(): Promise<void> {
    const { guests, stateOf, clock } = this.#options
    const running = Object.values(stateOf().provider.table.leases)
      .filter(({ phase }) => takesUnits(phase))
      .map((row) => ({
        peer: row.requester,
        unitMs: (clock.monoMs() - (row.startedMono ?? row.heldMono)) * row.grant.units.length
      }))
    this.#end(guests.overLimit(running))
    await Promise.all([this.#tellWithdrawn(), this.#show()])
  }

  /** Ends the jobs of nodes that are here for a project alone. */
  #end(peers: readonly PeerId[]): void {
    const { stateOf, endJobs } = this.#options
    const { allow = [] } = stateOf().provider.live.settings ?? {}
    const guests = allow.includes('*') ? [] : peers.filter((peer) => !allow.includes(peer))
    if (guests.length > 0) endJobs(guests)
  }

  async #show(): Promise<void> {
    const { key, p2p, clock } = this.#options
    const grant = key && readGrant(key.grant)
    if (key === undefined || grant === undefined) return
    const { sign } = createIdentity(Buffer.from(key.seed, 'base64url'))
    const pass = { grant: key.grant, signature: key.signature, pass: signPass(grant.id, p2p.self, sign) }
    const isDue = ({ peer }: Machine): boolean => {
      const { at = -Infinity, why } = this.#shown.get(peer) ?? {}
      return grant.machines.includes(peer) && clock.monoMs() > at + (why === undefined ? SHOW_MS : LOOK_MS)
    }
    await Promise.all(
      key.machines.filter(isDue).map(async (machine) => {
        const why = await this.#say(machine, pass)
        this.#shown.set(machine.peer, { at: clock.monoMs(), ...(why === undefined ? {} : { why }) })
      })
    )
  }

  async #tellWithdrawn(): Promise<void> {
    const { own, p2p } = this.#options
    for (const { id, endsAt, machines, untold = [] } of own.withdrawn)
      await Promise.all(
        machines
          .filter(({ peer }) => untold.includes(peer))
          .map(async (machine) => {
            const told: Withdrawal = { withdraw: id, endsAt }
            const why = machine.peer === p2p.self ? this.#answer(told, p2p.self).why : await this.#say(machine, told)
            if (why === undefined) own.told(id, machine.peer)
          })
      )
  }

  /** @returns why the other machine does not agree, or undefined if it does */
  async #say({ peer, addrs }: Machine, said: Pass | Withdrawal): Promise<string | undefined> {
    const { p2p, client } = this.#options
    const signal = AbortSignal.timeout(MEET_MS)
    if (addrs.length > 0) p2p.learn(peer, addrs)
    try {
      const connection = await client.service(peer, KEY, signal)
      connection.on('error', () => {})
      connection.write(oneLine(said))
      const { why } = (await readOneLine(connection, signal)) as { why?: unknown }
      connection.end()
      return typeof why === 'string' ? why.slice(0, 200) : undefined
    } catch (error) {
      const isOld = error instanceof TransferError && error.code === TransferErrorCode.refused
      return isOld ? 'a machine has an older version of Swarm' : 'a machine cannot be reached'
    }
  }
}

/** What the owner of a project says when its key is withdrawn. The connection proves who says it. */
interface Withdrawal {
  withdraw: PeerId
  endsAt: number
}
