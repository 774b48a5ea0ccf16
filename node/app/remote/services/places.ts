/**
 * The places of the user's services: this machine, her deputy and SSH hosts. A place is named by its value of `--on`.
 * Her own node knows them, because it has joined each service that runs elsewhere.
 */
import { within } from '../../../core/waiting.ts'
import { REPORT_WAIT_MS, sectionOf } from '../../../deputies/list.ts'
import type { DeputyView } from '../../../deputies/own/schema.ts'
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
}

export class ServicePlaces implements AsyncDisposable {
  readonly client: ApiClient
  /** Of this machine's node, when the command began. */
  readonly list: ServiceList
  readonly deputy: DeputyView | undefined
  readonly #options: PlacesOptions
  readonly #clients = new Map<string, Promise<ApiClient>>()
  readonly #connections = new AsyncDisposableStack()

  static async open(options: PlacesOptions): Promise<ServicePlaces> {
    const { client } = options
    const [list, { deputy }] = await Promise.all([
      responseJson(client.services.$get()),
      responseJson(client.deputy.$get({ query: { waitMs: String(REPORT_WAIT_MS) } }))
    ])
    return new ServicePlaces(options, list as ServiceList, deputy)
  }

  constructor(options: PlacesOptions, list: ServiceList, deputy: DeputyView | undefined) {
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

  /** The place of `--on`, or else those of the service. Without any, this machine's node says what is wrong. */
  meant(name: string, on?: string): [string, ...string[]] {
    const [first = HERE, ...others] = on === undefined ? this.of(name) : [on]
    return [first, ...others]
  }

  /** `this machine`, or the name of the host. */
  label(on: string): string {
    if (on === HERE) return 'this machine'
    return plain(on === DEPUTY ? (this.deputy?.host.name ?? 'your former deputy') : on)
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
      else responses[this.#isAbsent(on, result.reason) ? 'absent' : 'failed'].push({ on, error: result.reason })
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

  /** Stops a service in these places, and makes this node forget those where it is gone. */
  async stop(name: string, places: readonly string[]): Promise<Responses<Pick<ServiceView, 'cost'>>> {
    const param = { service: name }
    const responses = await this.askEach(places, async (client) => {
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

  #isAbsent(on: string, error: unknown): boolean {
    return (on === DEPUTY && this.deputy === undefined) || ABSENT_CODES.includes(describeFailure(error).code)
  }

  async #connect(on: string): Promise<ApiClient> {
    const { node, invocation } = this.#options
    const link = this.#connections.use(await this.#openLink(on))
    const { serveProxy } = await import('../proxy-socket.ts')
    return apiClient(this.#connections.use(await serveProxy(link, node, invocation, on === DEPUTY)).socket)
  }

  async #openLink(on: string): Promise<HostLink> {
    const { deputy } = this
    const { node, invocation } = this.#options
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

function unreachableError(message: string): CliError {
  return internalError('ERR_HOST_UNREACHABLE', message, 'try again later')
}
