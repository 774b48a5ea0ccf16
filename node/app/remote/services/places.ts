/**
 * The places of the user's services: this machine, her deputy and SSH hosts. A place is named by its value of `--on`.
 * Her own node knows them, because it has joined each service that runs elsewhere.
 */
import { within } from '../../../core/waiting.ts'
import { REPORT_WAIT_MS, sectionOf } from '../../../deputies/list.ts'
import type { DeputyView, Host } from '../../../deputies/own/schema.ts'
import type { ServiceList } from '../../../workloads/serving/services.ts'
import type { ServiceView } from '../../../workloads/serving/setup.ts'
import type { Invocation } from '../../command/command.ts'
import { type CliError, describeFailure, internalError, UsageError } from '../../command/errors.ts'
import type { NodeLocation } from '../../connection/connect.ts'
import { hostProblem, isReachable } from '../../format/place.ts'
import { plain } from '../../format/text.ts'
import { roughlyAgo } from '../../format/units.ts'
import { type ApiClient, apiClient, responseJson } from '../../http/client.ts'
import { warn } from '../../terminal/output.ts'
import { DEPUTY, HERE } from '../commands.ts'
import type { HostLink } from '../host-link.ts'
import { ACCESS_KINDS, type AccessKind, AccessRecord, isOwnerKey } from './access.ts'

const REQUEST_TIMEOUT_MS = 30_000
/** For a host that has just failed to send its deputy's report. */
const SILENT_HOST_TIMEOUT_MS = 8000
const ABSENT_CODES = ['ERR_SERVICE_UNKNOWN', 'ERR_SERVICE_KEY_UNKNOWN']

/** `on` is absent for this machine. `seenAt` is set if the deputy's host is silent, and the view is that old. */
export type PlacedService = ServiceView & { on?: string; seenAt?: number }

export interface PlaceFailure {
  on: string
  error: unknown
}

export interface Responses<T> {
  answered: Array<{ on: string; value: T }>
  /** The places that have no such service or key. */
  absent: PlaceFailure[]
  failed: PlaceFailure[]
}

interface PlacesOptions {
  invocation: Invocation<object>
  node: NodeLocation
  /** Of this machine's node. */
  client: ApiClient
  /** A restored node hides its services until the restore is confirmed, but its keys can be revoked before. */
  isForKeys?: boolean
}

/** What this machine's node knows when a command begins. */
interface LocalState {
  peer: string
  list: ServiceList
  deputy: DeputyView | undefined
  untoldHosts: Host[]
}

export class ServicePlaces implements AsyncDisposable {
  readonly client: ApiClient
  /** Of this machine's node, when the command began. */
  readonly list: ServiceList
  readonly deputy: DeputyView | undefined
  /** This machine's node. */
  readonly peer: string
  readonly #untoldHosts: Host[]
  readonly #options: PlacesOptions
  readonly #clients = new Map<string, Promise<ApiClient>>()
  readonly #connections = new AsyncDisposableStack()

  static async open(options: PlacesOptions): Promise<ServicePlaces> {
    const { client } = options
    // The deputy is first, because its host may report a loss, which changes the list.
    const query = { waitMs: String(REPORT_WAIT_MS) }
    const { deputy, untoldHosts = [] } = await responseJson(client.deputy.$get({ query }))
    const [list, { peer }] = await Promise.all([localList(options), responseJson(client.status.$get())])
    return new ServicePlaces(options, { peer, list, deputy, untoldHosts })
  }

  constructor(options: PlacesOptions, { peer, list, deputy, untoldHosts }: LocalState) {
    this.peer = peer
    this.#untoldHosts = untoldHosts
    this.#options = options
    this.client = options.client
    this.list = list
    this.deputy = deputy
    this.use(HERE, options.client)
  }

  get names(): string[] {
    const joined = this.list.joined.filter(({ places }) => places !== undefined)
    return [...new Set([...this.list.services, ...joined, ...this.#reported].map(({ name }) => name))]
  }

  /** The places that have a service. */
  get all(): string[] {
    return [...new Set(this.names.flatMap((name) => this.of(name)))]
  }

  /** In order of preference. The report also has a service that this node has failed to join. */
  of(name: string): string[] {
    const isNamed = (view: { name: string }): boolean => view.name === name
    const joined = this.list.joined.find(isNamed)?.places ?? []
    const reported = this.#reported.some(isNamed) ? [DEPUTY] : []
    return [...new Set([...joined, ...(this.list.services.some(isNamed) ? [HERE] : []), ...reported])]
  }

  /** The place of `--on`, or else those of the service. Without any, a node with services says what is wrong. */
  meant(name: string, on?: string): [string, ...string[]] {
    const hasOwn = this.list.services.length + (this.list.damaged?.length ?? 0) > 0
    const [first = hasOwn ? HERE : (this.all[0] ?? HERE), ...others] = on === undefined ? this.of(name) : [on]
    return [first, ...others]
  }

  /** `this machine`, or the name of the host. */
  label(on: string): string {
    if (on === HERE) return 'this machine'
    if (on === DEPUTY) return plain(this.deputy?.host.name ?? 'your deputy')
    return plain(this.#untoldHost(on)?.name ?? on)
  }

  /** Every place where guests may have keys, or a port. A removed deputy counts until its host has deleted it. */
  async withAccess(kinds: readonly AccessKind[] = ACCESS_KINDS): Promise<string[]> {
    const exists = (on: string): boolean => !on.startsWith(DEPUTY) || this.#untoldHost(on) !== undefined
    const records = await Promise.all(kinds.map(async (kind) => await new AccessRecord(this.peer, kind).places()))
    const remembered = records.flat().filter(exists)
    return [...new Set([...this.all, HERE, ...(this.deputy?.report === undefined ? [] : [DEPUTY]), ...remembered])]
  }

  /** Call before a place gives access, and once it has confirmed that it gives none. */
  async noteAccess(on: string, kind: AccessKind, hasAccess: boolean): Promise<void> {
    if (on === HERE) return
    const record = new AccessRecord(this.peer, kind)
    const place = on === DEPUTY && this.deputy !== undefined ? deputyAt(this.deputy.host) : on
    await (hasAccess ? record.add(place) : record.delete(place))
  }

  /** Notes whether a place has keys of guests. If it does not say, it may have some. */
  async noteKeys(on: string, { sharing }: ApiClient): Promise<void> {
    const listed = await responseJson(sharing.keys.$get()).catch(() => undefined)
    await this.noteAccess(on, 'keys', listed?.keys.some(({ name }) => !isOwnerKey(name)) ?? true)
  }

  /**
   * Forgets the keys and the port of a place that is gone for good. For `@deputy`, those of the removed deputies.
   * @returns whether any were remembered
   */
  async giveUp(on: string): Promise<boolean> {
    const gone = on === DEPUTY ? this.#untoldHosts.map(deputyAt) : [on]
    let wasRemembered = false
    for (const record of ACCESS_KINDS.map((kind) => new AccessRecord(this.peer, kind)))
      for (const place of (await record.places()).filter((each) => gone.includes(each))) {
        await record.delete(place)
        wasRemembered = true
      }
    return wasRemembered
  }

  /** Reuses a connection that the command already has. */
  use(on: string, client: ApiClient): void {
    this.#clients.set(on, Promise.resolve(client))
  }

  /** @throws CliError if the place cannot be reached */
  async connect(on: string): Promise<ApiClient> {
    const client = this.#clients.get(on) ?? this.#connect(on)
    this.#clients.set(on, client)
    return await client
  }

  /** Sends requests to one place, with a deadline unless that is this machine. */
  async ask<T>(on: string, request: (client: ApiClient, on: string) => Promise<T>): Promise<T> {
    const response = request(await this.connect(on), on)
    if (on === HERE) return await response
    const wrapped = response.then((value) => ({ value }))
    const timely = await within(REQUEST_TIMEOUT_MS, wrapped)
    if (timely === undefined) throw unreachableError(`${this.label(on)} does not respond`)
    return timely.value
  }

  /** Asks all at once, so that a silent place delays no other. The responses keep the order of the places. */
  async askEach<T>(
    places: readonly string[],
    request: (client: ApiClient, on: string) => Promise<T>
  ): Promise<Responses<T>> {
    const responses: Responses<T> = { answered: [], absent: [], failed: [] }
    const settled = await Promise.allSettled(places.map(async (on) => await this.ask(on, request)))
    for (const [index, result] of settled.entries()) {
      const on = places[index] ?? HERE
      if (result.status === 'fulfilled') responses.answered.push({ on, value: result.value })
      else responses[isAbsent(result.reason) ? 'absent' : 'failed'].push({ on, error: result.reason })
    }
    return responses
  }

  /** The services of these places, with each name's places in order. The report stands in for a silent deputy. */
  async services(places: readonly string[]): Promise<{ services: PlacedService[]; failed: PlaceFailure[] }> {
    const { deputy } = this
    const isSilent = (on: string): boolean => on === DEPUTY && deputy !== undefined && !isReachable(deputy)
    const { answered, failed } = await this.askEach(
      places.filter((on) => !isSilent(on)),
      async (client) => (await responseJson(client.services.$get())).services as ServiceView[]
    )
    const services = answered.flatMap(({ on, value }) => value.map((view) => this.placed(on, view)))
    if (deputy !== undefined && places.some(isSilent)) {
      failed.push({ on: DEPUTY, error: unreachableError(hostProblem(deputy)) })
      services.push(...this.#reported.map((view) => ({ ...this.placed(DEPUTY, view), seenAt: deputy.seenAt })))
    }
    const rank = ({ name, on = HERE }: PlacedService): number => this.of(name).indexOf(on)
    const byName = [...Map.groupBy(services, ({ name }) => name).values()]
    return { services: byName.flatMap((views) => views.toSorted((a, b) => rank(a) - rank(b))), failed }
  }

  /** Marks a view with its place, and gives it this machine's URL. */
  placed(on: string, view: ServiceView, address = this.list.address): PlacedService {
    return on === HERE ? view : { ...view, on, url: address.replace(/v1$/, () => view.name) }
  }

  /** `here`, `gpubox` or `gpubox (8 h ago)` */
  whereText({ on, seenAt }: Pick<PlacedService, 'on' | 'seenAt'>): string {
    if (on === undefined) return 'here'
    return this.label(on) + (seenAt === undefined ? '' : ` (${roughlyAgo(seenAt, Date.now())})`)
  }

  problemText({ on, error }: PlaceFailure): string {
    const message = plain(describeFailure(error).message)
    return message.includes(this.label(on)) ? message : `on ${this.label(on)}: ${message}`
  }

  /** @param change such as `chat is stopped` */
  unconfirmedError(failed: readonly PlaceFailure[], change: string): CliError {
    const problems = failed.map(
      (failure) => `${this.label(failure.on)} has not confirmed that ${change}: ${this.problemText(failure)}`
    )
    const on = failed.findLast((failure) => failure.on !== HERE)?.on ?? HERE
    const leave = `swarm serve leave SERVICE --on ${this.#untoldHost(on) === undefined ? on : DEPUTY}`
    const giveUp = on === DEPUTY ? 'swarm deputy remove' : leave
    const hint = `repeat this when it is back; if it is gone for good, run: ${giveUp}`
    return internalError('ERR_HOST_UNCONFIRMED', problems.join('; '), hint)
  }

  /** Stops a service in these places, and makes this node forget those where it is gone. */
  async stop(name: string, places: readonly string[]): Promise<Responses<Pick<ServiceView, 'cost'>>> {
    const param = { service: name }
    const responses = await this.askEach(places, async (client, on) => {
      if (on !== HERE) {
        await this.noteKeys(on, client)
        if ((await responseJson(client.services.$get())).network !== undefined) await this.noteAccess(on, 'port', true)
      }
      // Fetch the cost first, since the node deletes it with the service. A failure here must not prevent the stop.
      const view = await responseJson(client.services[':service'].$get({ param })).catch(() => undefined)
      await responseJson(client.services[':service'].$delete({ param }))
      return { cost: view?.cost }
    })
    const joined = this.list.joined.find((view) => view.name === name)?.places ?? []
    const isJoined = ({ on }: { on: string }): boolean => on !== HERE && joined.includes(on)
    const answered = [...responses.answered, ...responses.absent.filter(isJoined).map(({ on }) => ({ on, value: {} }))]
    for (const { on } of answered.filter(isJoined))
      await responseJson(this.client.sharing.joined[':name'].$delete({ param: { name }, query: { on } }))
    return { ...responses, answered }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#connections.disposeAsync()
  }

  get #reported(): ServiceView[] {
    return sectionOf(this.deputy?.report, 'services').rows
  }

  #untoldHost(on: string): Host | undefined {
    return this.#untoldHosts.find((host) => deputyAt(host) === on)
  }

  async #connect(on: string): Promise<ApiClient> {
    const { node, invocation } = this.#options
    const link = this.#connections.use(await this.#openLink(on))
    const { serveProxy } = await import('../proxy-socket.ts')
    const { socket, results } = this.#connections.use(await serveProxy(link, node, invocation, on === DEPUTY))
    // Another machine would call the service and its keys unknown, which counts as a confirmation.
    const detour = results.detour(link, 'service')
    if (detour !== undefined) throw unreachableError(`${detour.problem}; ${detour.advice}`)
    return apiClient(socket)
  }

  async #openLink(on: string): Promise<HostLink> {
    const { deputy } = this
    const { node, invocation } = this.#options
    if (this.#untoldHost(on) !== undefined)
      throw unreachableError(`${this.label(on)} has not deleted your former deputy yet`)
    if (on !== DEPUTY)
      return await (await import('../ssh-link.ts')).openSshLink(on, (text) => warn(invocation.output.err, text))
    if (deputy === undefined) throw new UsageError('you have no deputy', '`swarm deputy hosts` lists who would run one')
    const { openDeputyLink } = await import('../deputy-link.ts')
    if (isReachable(deputy)) return await openDeputyLink(node.socket, deputy.host.name)
    return await openDeputyLink(node.socket, deputy.host.name, SILENT_HOST_TIMEOUT_MS).catch(() => {
      throw unreachableError(hostProblem(deputy))
    })
  }
}

async function localList({ client, invocation, isForKeys }: PlacesOptions): Promise<ServiceList> {
  try {
    return (await responseJson(client.services.$get())) as ServiceList
  } catch (error) {
    if (isForKeys !== true || describeFailure(error).code !== 'ERR_RESTORE_UNCONFIRMED') throw error
    warn(invocation.output.err, 'until you confirm the restore, name an SSH host that runs a service with --on')
    return { address: '', key: '', services: [], joined: [] }
  }
}

/** Names a deputy also after its removal, when `@deputy` may be another. */
function deputyAt({ peer }: Host): string {
  return `${DEPUTY}:${peer}`
}

function isAbsent(error: unknown): boolean {
  return ABSENT_CODES.includes(describeFailure(error).code)
}

function unreachableError(message: string): CliError {
  return internalError('ERR_HOST_UNREACHABLE', message, 'try again later')
}
