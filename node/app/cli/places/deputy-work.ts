/** What one command knows about the deputy's work: the report, and what the deputy says if that is not enough. */
import { checkSection, type RowOf, type Section, type SectionName, sectionOf } from '../../../deputies/list.ts'
import type { DeputyView } from '../../../deputies/own/schema.ts'
import { type GroupedPage, rowsOf } from '../../../workloads/list/page.ts'
import type { Invocation } from '../../command/command.ts'
import { ensureNode } from '../../connection/background.ts'
import type { NodeLocation } from '../../connection/connect.ts'
import type { DeputyMark } from '../../format/place.ts'
import { plain } from '../../format/text.ts'
import { ago } from '../../format/units.ts'
import { type ApiClient, responseJson } from '../../http/client.ts'
import { openDeputyLink } from '../../remote/deputy-link.ts'
import type { HostLink } from '../../remote/host-link.ts'
import { type Sink, warn } from '../../terminal/output.ts'

/** Leaves the rest of three seconds for the command itself. */
const REPORT_WAIT_MS = 2500
const REQUEST_TIMEOUT_MS = 30_000

export async function openDeputyWork(
  node: NodeLocation,
  invocation: Invocation<object>
): Promise<DeputyWork | undefined> {
  const client = await ensureNode(node, invocation)
  const { deputy } = await responseJson(client.deputy.$get({ query: { waitMs: String(REPORT_WAIT_MS) } }))
  return deputy && new DeputyWork(client, node.socket, deputy)
}

export class DeputyWork implements Disposable {
  /** Of this machine's node. */
  readonly client: ApiClient
  readonly view: DeputyView
  readonly #socket: string
  #link: Promise<HostLink> | undefined

  constructor(client: ApiClient, socket: string, view: DeputyView) {
    this.client = client
    this.#socket = socket
    this.view = view
  }

  get host(): string {
    return plain(this.view.host.name)
  }

  /** If not, the report is old, and the deputy cannot be asked. */
  get isReachable(): boolean {
    return this.view.state === 'running' || this.view.state === 'idle'
  }

  /** `gpubox, the host of your deputy, does not respond` */
  get problem(): string {
    const { state, why = '' } = this.view
    return `${this.host}, the host of your deputy, ${state === 'refused' ? plain(why) : 'does not respond'}`
  }

  /** What its rows gain. */
  get mark(): DeputyMark {
    return { deputy: { host: this.view.host.name, ...(!this.isReachable && { seenAt: this.view.seenAt }) } }
  }

  reported<Name extends SectionName>(name: Name): Section<RowOf<Name>> {
    return sectionOf(this.view.report, name)
  }

  /** Starts the deputy if it is idle. Undefined if it cannot be asked. */
  async ask<Name extends SectionName>(
    name: Name,
    query: Record<string, string>
  ): Promise<(Section<RowOf<Name>> & { next?: string | undefined }) | undefined> {
    if (!this.isReachable) return undefined
    const path = `/v1/${name === 'rows' ? 'jobs' : name}?${new URLSearchParams(query)}`
    try {
      const page = await this.call<GroupedPage & Record<string, unknown>>('GET', path)
      const next = typeof page.next === 'string' ? page.next : undefined
      const rows = name === 'rows' ? rowsOf([page]) : page[name]
      return { ...checkSection(name, { rows, lacks: next === undefined ? 'none' : 'older' }), next }
    } catch {
      return undefined
    }
  }

  /** @throws Error if the deputy cannot be reached, or responds with one */
  async call<T>(method: string, path: string): Promise<T> {
    const link = await (this.#link ??= openDeputyLink(this.#socket, this.view.host.name))
    const deadline = setTimeout(() => link[Symbol.dispose](), REQUEST_TIMEOUT_MS)
    return await link.call<T>(method, path).finally(() => clearTimeout(deadline))
  }

  /** Follows each list, also with `--json`. */
  printNotes(err: Sink, isComplete: boolean): void {
    if (!this.isReachable) warn(err, `${this.problem}; its rows are from ${ago(this.view.seenAt, Date.now())}`)
    if (!isComplete) warn(err, `rows of your deputy on ${this.host} may be missing`)
    for (const warning of this.view.warnings) warn(err, plain(warning))
  }

  [Symbol.dispose](): void {
    this.#link?.then((link) => link[Symbol.dispose]()).catch(() => {})
    this.#link = undefined
  }
}
