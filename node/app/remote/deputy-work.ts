/** What one command knows about the deputy's work: the report, and what the deputy says if that is not enough. */
import {
  checkSection,
  REPORT_WAIT_MS,
  type RowOf,
  type Section,
  type SectionName,
  sectionOf
} from '../../deputies/list.ts'
import type { DeputyView } from '../../deputies/own/schema.ts'
import { SNAPSHOTS_FOLDER } from '../../files/archive/ignore-files.ts'
import { type GroupedPage, rowsOf } from '../../workloads/list/page.ts'
import type { Invocation } from '../command/command.ts'
import { ensureNode } from '../connection/background.ts'
import type { NodeLocation } from '../connection/connect.ts'
import { type DeputyMark, hostProblem, isReachable, listNotes, markOf } from '../format/place.ts'
import { plain } from '../format/text.ts'
import { type ApiClient, responseJson } from '../http/client.ts'
import { openDeputyLink } from './deputy-link.ts'
import type { HostLink } from './host-link.ts'
import { type Sink, warn } from '../terminal/output.ts'

const REQUEST_TIMEOUT_MS = 30_000
/** Below this, the host repeats the paths of this machine. */
const HOST_PREFIX = new RegExp(`^/.*?-remote/(?:results|${SNAPSHOTS_FOLDER})/[0-9a-f]{32}`)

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
    return isReachable(this.view)
  }

  /** Whether nothing can have changed since the report. A host that refuses may have deleted the deputy. */
  get isReportCurrent(): boolean {
    const { state, report } = this.view
    return state === 'idle' || (state === 'refused' && report === undefined)
  }

  /** Whether it has deleted the uncollected results of this workload. */
  hasDeleted(name: string): boolean {
    return this.view.report?.uncollected.some(({ id }) => id === name) === true
  }

  /** `gpubox, the host of your deputy, does not respond` */
  get problem(): string {
    return hostProblem(this.view)
  }

  /** Marks a row as the deputy's, and gives it this machine's paths, as `--on` does. */
  listed<Row extends object>(row: Row): Row & DeputyMark {
    const text = JSON.stringify(row, (_, value: unknown) =>
      typeof value === 'string' ? value.replace(HOST_PREFIX, '') : value
    )
    return { ...(JSON.parse(text) as Row), ...markOf(this.view) }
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
    for (const note of listNotes(this.view, isComplete)) warn(err, note)
  }

  printWarnings(err: Sink): void {
    for (const warning of this.view.warnings) warn(err, plain(warning))
  }

  [Symbol.dispose](): void {
    this.#link?.then((link) => link[Symbol.dispose]()).catch(() => {})
    this.#link = undefined
  }
}
