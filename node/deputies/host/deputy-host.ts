/** Runs deputies for friends and members: answers their requests, and applies the owner's settings and decisions. */
import { join } from 'node:path'
import { type Duplex, pipeline } from 'node:stream'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { makeFolderSync } from '../../core/disk/folder.ts'
import { omitUndefined } from '../../core/given.ts'
import { dataHostsFor } from '../../core/offering/data-hosts.ts'
import { MEMBER_PREFIX } from '../../core/text/only.ts'
import { machinesNamed, personsIn } from '../../jobs/people/names.ts'
import { SHOWN_ID_CHARS } from '../../core/text/peer-id.ts'
import { settleWithin } from '../../core/waiting.ts'
import type { Via } from '../../jobs/invitations/invitation.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { encodeJsonLine, readOneLine } from '../../jobs/peer-requests/one-line.ts'
import { respondTo } from '../../jobs/peer-requests/request.ts'
import { namesIn } from '../../machine/privileged/host/read.ts'
import { type DeputyRequest, DeputyRequestSchema, type PortResponse } from '../control.ts'
import { DeputyError, DeputyErrorCode } from '../errors.ts'
import {
  type HostRequest,
  type HostResponse,
  MAX_LINE_CHARS,
  type Refusal,
  RequestSchema,
  SERVICE_KEY,
  type Terms
} from '../wire.ts'
import { refusalOf } from './access.ts'
import { Guests } from './guests.ts'
import { HostedDeputy, type Sandbox } from './hosted-deputy.ts'
import { Ports } from './ports.ts'
import type { SandboxOptions } from './sandbox.ts'
import type { HostedDeputies, HostedDeputyView } from './schema.ts'
import { OLDEST_RELEASE } from '../../core/release.ts'

const TICK_MS = 2000
const REQUEST_TIMEOUT_MS = 20_000
/** A user waits 20 s for a removal, and then revokes the key that the deputy needs to cancel its jobs. */
const CANCEL_MS = 15_000
const REMOVAL_RESPONSE_MS = 18_000
/** A stranger is refused whatever she asks, so her line need not be read to its end. */
const MAX_STRANGER_CHARS = 1024

type LaunchOptions = Omit<SandboxOptions, 'facilities' | 'privileged'>

export interface DeputyHostOptions {
  node: Pick<SwarmNode, 'facilities' | 'people' | 'managed' | 'peerServices' | 'invited'>
  onFault: (error: unknown) => void
  /** For tests. */
  launch?: (options: LaunchOptions) => Promise<Sandbox>
  now?: () => number
  monoMs?: () => number
  tickMs?: number
}

export class DeputyHost {
  readonly #options: DeputyHostOptions
  readonly #now: () => number
  readonly #deputies = new Map<PeerId, HostedDeputy>()
  readonly #removals = new Map<PeerId, Promise<void>>()
  readonly #guests = new Guests((user) => this.#deputies.get(user)?.guestChannel)
  readonly #ports = new Ports({
    setting: () => this.#config.deputyPorts,
    deputies: this.#deputies,
    mayRun: (user) => refusalOf(this.#options.node, user) === undefined,
    connect: async (user) => await this.#guests.connectClient(user),
    addrs: () => this.#options.node.facilities.p2p.addrs()
  })
  readonly #cleanup = new DisposableStack()
  #hasSandboxTools = false

  constructor(options: DeputyHostOptions) {
    this.#options = options
    this.#now = options.now ?? Date.now
  }

  start(): void {
    const { node, tickMs = TICK_MS } = this.#options
    for (const user of namesIn(this.#folder).filter((name) => /^\w+$/.test(name))) this.#add(user)
    this.#cleanup.defer(node.peerServices.serve(SERVICE_KEY, (connection, from) => void this.#serve(connection, from)))
    node.invited.onDeputyGuest(async (guest) => await this.#guests.connectInvited(guest))
    this.#cleanup.use(setInterval(() => void this.review(), tickMs).unref())
    void this.review()
  }

  /**
   * Frees the GPUs of their services before this node stops, since they have no network afterwards. They keep running
   * until `close`, to download the results of jobs that ran here.
   */
  async releaseReplicas(): Promise<void> {
    this.#cleanup.dispose()
    await Promise.all([...this.#deputies.values()].map(async (deputy) => await deputy.releaseReplicas()))
  }

  /** Their work continues when the node starts again. */
  async close(): Promise<void> {
    this.#cleanup.dispose()
    await this.#ports.close()
    await Promise.allSettled([...this.#deputies.values()].map(async (deputy) => await deputy.close()))
  }

  /** Starts, stops and deletes deputies as needed. Never rejects. */
  async review(): Promise<void> {
    const reviewOne = async (user: PeerId, deputy: HostedDeputy): Promise<void> => {
      if (this.#removals.has(user)) return
      deputy.noteUptime()
      if (this.#isOutdated(user)) deputy.keepForUpdate()
      const { record } = deputy
      const mayRun = this.#hindrance(user, deputy) === undefined
      // After a long downtime of this machine, work that was waiting continues.
      const isExpired = this.#now() >= deputy.deletesAt && !(mayRun && record.isActive && deputy.problem === undefined)
      if (record.isRemoved === true || isExpired) return await this.#remove(user)
      await (mayRun ? deputy.tick() : deputy.stop())
    }
    const reviews = [...this.#deputies].map(async ([user, deputy]) => await reviewOne(user, deputy))
    await Promise.all(
      [...reviews, this.#ports.review()].map(async (review) => await review.catch(this.#options.onFault))
    )
  }

  async list(): Promise<HostedDeputies> {
    const { deputies: allowed, deputyPorts: ports, maxDeputies } = this.#config
    const deputies = [...this.#deputies].map(([user, deputy]) => this.#view(user, deputy))
    return {
      allowed,
      ...omitUndefined({ problem: await this.#sandboxProblem() }),
      ports,
      maxDeputies,
      ...this.#terms,
      deputies
    }
  }

  /**
   * Cancels the work of a person's deputies, and deletes them.
   * @param who a name, or the peer ID of one machine
   * @throws DeputyError
   */
  async remove(who: string): Promise<HostedDeputyView[]> {
    const deputies = (await this.list()).deputies.map((deputy) => ({ peer: deputy.user, deputy }))
    const persons = personsIn(this.#options.node.people.contacts)
    // This deletes results, so a friend's name does not go before a member's.
    const named = [who, MEMBER_PREFIX + who].flatMap((text) => machinesNamed(text, deputies, persons))
    const found = [...new Set(named)].map(({ deputy }) => deputy)
    if (found.length === 0)
      throw new DeputyError(
        DeputyErrorCode.unknown,
        `${who} has no deputy here; \`swarm provider deputies\` lists them`
      )
    const names = new Set(found.map(({ name }) => name))
    if (names.size > 1)
      throw new DeputyError(
        DeputyErrorCode.refused,
        `${who} fits ${[...names].join(' and ')}; choose one by its peer ID: ${found.map(({ user, name }) => `${user} (${name})`).join(', ')}`
      )
    await Promise.all(found.map(async ({ user }) => await this.#remove(user)))
    return found
  }

  async #serve(connection: Duplex, user: PeerId): Promise<void> {
    connection.on('error', () => {})
    const respond = (response: HostResponse): void => void connection.resume().end(encodeJsonLine(response))
    try {
      const denial = refusalOf(this.#options.node, user)
      const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS)
      if (denial !== undefined && !this.#deputies.has(user)) {
        await readOneLine(connection, signal, MAX_STRANGER_CHARS).catch(() => {})
        return respond({ refusal: denial })
      }
      const request = RequestSchema.safeParse(await readOneLine(connection, signal, MAX_LINE_CHARS)).data
      if (request === undefined)
        return respond(refusal('failed', 'cannot read the request; update Swarm on both machines'))
      const response = await this.#handle(user, request)
      const deputy = this.#deputies.get(user)
      if (request.type !== 'session' || response.refusal !== undefined || deputy === undefined) return respond(response)
      const session = await deputy.openSession()
      connection.write(encodeJsonLine({ ...response, isRunning: true }))
      pipeline(connection, session, connection, () => session.destroy())
    } catch (error) {
      respond(refusal('failed', `cannot run your deputy: ${(error as Error).message}`))
    }
  }

  async #handle(user: PeerId, request: HostRequest): Promise<HostResponse> {
    if (request.type === 'remove') {
      await settleWithin(REMOVAL_RESPONSE_MS, this.#remove(user))
      return {}
    }
    if (request.type === 'logout') return await this.#logOut(user)
    const problem = await this.#sandboxProblem()
    if (request.type === 'use') await this.#removals.get(user)
    const denial = refusalOf(this.#options.node, user)
    const known = this.#deputies.get(user)
    const isKept = known !== undefined && known.record.isRemoved !== true
    // A deputy that cannot run now must obey her latest bans when it continues.
    const isHeld = isKept && (denial !== undefined || problem !== undefined || this.#isOutdated(user))
    if (isHeld && 'mandate' in request && known.record.network === this.#config.network)
      known.amend({ mandate: request.mandate })
    // To the user, `not-allowed` means that her deputy is gone.
    if (denial !== undefined) return { refusal: isKept ? { ...denial, code: 'off' } : denial }
    if (this.#isOutdated(user))
      return refusal(
        'failed',
        `needs Swarm ${OLDEST_RELEASE} on your machine, and keeps your results until you run \`swarm update\``
      )
    if (problem !== undefined) return refusal('no-sandbox', `cannot isolate a deputy: ${problem}`)
    if (known !== undefined && known.record.network !== this.#config.network)
      return refusal('failed', 'has a deputy of yours from another network; its owner can remove that')
    if (!isKept && (request.type === 'sync' || request.type === 'session'))
      return refusal('unknown', 'no longer has your deputy')
    if (known === undefined && this.#deputies.size >= this.#config.maxDeputies)
      return refusal('full', `already runs as many deputies as its owner allows (${this.#config.maxDeputies})`)
    if (request.type === 'offer') return { terms: this.#termsFor(user) }
    return await this.#sync(user, request)
  }

  /** Only the deputy can delete its files, so one that may not run cannot log out. */
  async #logOut(user: PeerId): Promise<HostResponse> {
    const deputy = this.#deputies.get(user)
    const hindrance = deputy && this.#hindrance(user, deputy)
    if (hindrance !== undefined) return refusal('failed', `cannot run your deputy: ${hindrance}`)
    await deputy?.logOut()
    return {}
  }

  async #sync(user: PeerId, { type, mandate }: Extract<HostRequest, { mandate: unknown }>): Promise<HostResponse> {
    const known = this.#deputies.get(user)
    if (known?.record.isRemoved === true) return refusal('failed', 'is still deleting your former deputy; try again')
    if (known === undefined) makeFolderSync(join(this.#folder, user), 0o700)
    const deputy = known ?? this.#add(user)
    deputy.note({ mandate, ...(known === undefined && { isActive: false }) })
    if (type === 'sync') await deputy.refresh()
    const { usedBytes, report, isActive } = deputy.record
    const { problem, isRunning } = deputy
    const isFailing = type === 'sync' && isActive && problem !== undefined
    return {
      ...(isFailing && refusal('failed', `cannot run your deputy: ${problem}`)),
      ...omitUndefined({ terms: this.#termsFor(user), isRunning, usedBytes, report })
    }
  }

  #add(user: PeerId): HostedDeputy {
    const { launch = async (options) => await this.#launch(options) } = this.#options
    const onRequest = respondTo(user, {
      schema: DeputyRequestSchema,
      respond: async (request) => await this.#answer(user, request)
    })
    const deputy = new HostedDeputy({
      user,
      folder: join(this.#folder, user),
      config: this.#config,
      launch: async (options) => await launch({ ...options, onRequest }),
      now: this.#now,
      monoMs: this.#options.monoMs ?? (() => performance.now())
    })
    this.#deputies.set(user, deputy)
    return deputy
  }

  async #answer(user: PeerId, request: DeputyRequest): Promise<Via | PortResponse | Record<string, never>> {
    if (request.type === 'open-port') return await this.#ports.take(user, request.port)
    if (request.type === 'close-port') return await this.#ports.release(user).then(() => ({}))
    const { facilities, invited } = this.#options.node
    return { peer: facilities.p2p.self, addrs: invited.addrs(), user }
  }

  async #launch(options: LaunchOptions): Promise<Sandbox> {
    const { facilities } = this.#options.node
    const problem = await this.#sandboxProblem()
    const { privileged } = facilities.host()
    if (problem !== undefined || privileged === undefined) throw new Error(problem)
    const { DeputySandbox } = await import('./sandbox.ts')
    return await DeputySandbox.start({ ...options, facilities, privileged })
  }

  async #remove(user: PeerId): Promise<void> {
    const deputy = this.#deputies.get(user)
    if (deputy === undefined) return
    const removal =
      this.#removals.get(user) ??
      deputy
        .remove(CANCEL_MS)
        .then(() => void this.#deputies.delete(user))
        .then(async () => await this.#ports.release(user))
        .finally(() => this.#removals.delete(user))
    this.#removals.set(user, removal)
    await removal
  }

  #isOutdated(user: PeerId): boolean {
    return this.#options.node.facilities.p2p.outdated.has(user)
  }

  /** Why the owner's settings keep a deputy from running. */
  #hindrance(user: PeerId, { record }: HostedDeputy): string | undefined {
    if (record.network !== this.#config.network) return `it belongs to the network ${record.network}`
    const denial = refusalOf(this.#options.node, user)
    return denial && `this machine ${denial.message}`
  }

  /** Only the full sandbox has a user, a network and a memory limit for each deputy. */
  async #sandboxProblem(): Promise<string | undefined> {
    const { privileged, isSwept } = this.#options.node.facilities.host()
    if (privileged?.level !== 'full') return 'that needs the full sandbox, and so a node that root has started'
    if (isSwept !== true) return 'processes of an earlier run are left'
    if (this.#hasSandboxTools) return undefined
    const { bubblewrap, cgroup } = await privileged.capabilities()
    this.#hasSandboxTools = bubblewrap && cgroup !== 'none'
    return this.#hasSandboxTools ? undefined : 'that needs bubblewrap and cgroups'
  }

  #view(user: PeerId, deputy: HostedDeputy): HostedDeputyView {
    const { friends, members } = this.#options.node.people.contacts
    const { usedBytes, createdAt, contactAt, report, port } = deputy.record
    const why = this.#hindrance(user, deputy) ?? deputy.problem
    const isBusy = deputy.isRunning && report?.isBusy === true
    const services = report?.unfinished?.filter(({ kind }) => kind === 'service').length ?? 0
    const stateAtRest = why === undefined ? 'idle' : 'stopped'
    return {
      user,
      name: friends[user] ?? members?.[user] ?? user.slice(-SHOWN_ID_CHARS),
      state: isBusy ? 'busy' : deputy.isRunning ? 'running' : stateAtRest,
      usedBytes,
      uncollected: report?.uncollected.filter(({ deletesAt }) => deletesAt > report.at).length ?? 0,
      ...(isBusy && services > 0 && { services }),
      createdAt,
      contactAt,
      ...omitUndefined({ why, port, deletesAt: isBusy ? undefined : deputy.deletesAt })
    }
  }

  get #config(): SwarmNode['facilities']['config'] {
    return this.#options.node.facilities.config
  }

  get #folder(): string {
    return join(this.#config.dataDir, 'deputies')
  }

  get #terms(): Pick<HostedDeputies, 'memoryMib' | 'quotaBytes'> {
    return { memoryMib: this.#config.deputyMemoryMib, quotaBytes: this.#config.deputyDiskMib * 2 ** 20 }
  }

  #termsFor(user: PeerId): Terms {
    const { config, isOwnOrFriend } = this.#options.node.facilities
    return { ...this.#terms, dataHosts: dataHostsFor(config.dataHosts, isOwnOrFriend(user)) }
  }
}

function refusal(code: string, message: string): { refusal: Refusal } {
  return { refusal: { code, message: message.slice(0, 1000) } }
}
