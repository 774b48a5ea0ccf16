/**
 * Decides whether this machine or the user's deputy manages a submission, and submits it there. Every kind of workload
 * goes through here.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Invocation } from '../command/command.ts'
import { noteDeputy, noteSleep } from '../connection/background-work.ts'
import type { NodeLocation } from '../connection/connect.ts'
import { isJobId } from '../connection/resolve-job.ts'
import { noteSharedName } from '../connection/shared-name.ts'
import { plain, shellWord } from '../format/text.ts'
import { type ApiClient, responseJson } from '../http/client.ts'
import { warn } from '../terminal/output.ts'
import { DEPUTY } from './commands.ts'
import type { NewWork } from './deputy-submission.ts'
import { earlierNames, type Submission } from './submission.ts'

/** The hint is not worth a slower command. */
const OFFER_WAIT_MS = 700

interface HandoverFlags {
  detach?: true
  dryRun?: true
  quiet?: true
  noDeputy?: true
}

/** The request that submits a job or a workload. */
interface Body extends Pick<NewWork, 'name' | 'after'> {
  waitMs?: number | undefined
}

export class Handover implements AsyncDisposable {
  /** The client of the node that manages the work. */
  client: ApiClient
  socket: string
  /** As the command would have it with `--on`. */
  env: NodeJS.ProcessEnv
  readonly #invocation: Invocation<HandoverFlags>
  readonly #node: NodeLocation
  readonly #cleanup = new AsyncDisposableStack()

  constructor(invocation: Invocation<HandoverFlags>, node: NodeLocation, client: ApiClient) {
    this.#invocation = invocation
    this.#node = node
    this.client = client
    this.socket = node.socket
    this.env = invocation.env
  }

  /**
   * @param post submits the work to a node; it is called again only if the deputy has certainly not accepted it
   * @throws UsageError if the work depends on the deputy's, but cannot go there
   */
  async submit<T>(kind: NewWork['kind'], body: Body, post: (client: ApiClient) => Promise<T>): Promise<T> {
    const { flags, env, output } = this.#invocation
    const work = { kind, name: body.name, after: body.after, body: body as Body & Submission }
    const send = async (client: ApiClient): Promise<T> => {
      for (const name of earlierNames(work)) if (!isJobId(name)) await noteSharedName(client, name, output.err)
      return await post(client)
    }
    if (env['SWARM_ON']) return await send(this.client)
    if (!existsSync(join(this.#node.dataDir, 'deputy.json'))) return await this.#submitWithoutDeputy(kind, body, send)
    const { deputy } = await responseJson(this.client.deputy.$get({ query: {} }))
    if (deputy === undefined) return await this.#submitWithoutDeputy(kind, body, send)
    for (const warning of deputy.warnings) warn(output.err, plain(warning))
    const { submitToDeputy } = await import('./deputy-submission.ts')
    const context = { invocation: this.#invocation, node: this.#node, client: this.client, cleanup: this.#cleanup }
    const outcome = await submitToDeputy(context, deputy, work, send)
    if ('reason' in outcome) {
      if (flags.detach === true) noteSleep(`this work needs this machine awake, because ${plain(outcome.reason)}`)
      return await send(this.client)
    }
    this.client = outcome.client
    this.socket = outcome.socket
    this.env = { ...env, SWARM_ON: DEPUTY }
    noteDeputy(plain(deputy.host.name))
    return outcome.result
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cleanup.disposeAsync()
  }

  async #submitWithoutDeputy<T>(
    kind: NewWork['kind'],
    body: Body,
    send: (client: ApiClient) => Promise<T>
  ): Promise<T> {
    const { detach, noDeputy } = this.#invocation.flags
    const mayWait = kind !== 'job' || (body.waitMs ?? 0) > 0 || body.after !== undefined
    const offer = detach === true && noDeputy !== true && mayWait ? this.#findWillingHost() : undefined
    const result = await send(this.client)
    const host = await offer
    if (host !== undefined)
      noteSleep(
        `queued work needs this machine awake; to let it sleep next time, run once: swarm deputy use ${shellWord(plain(host))}`
      )
    return result
  }

  /** Undefined if there is none, or if the search fails. */
  async #findWillingHost(): Promise<string | undefined> {
    const request = this.client.deputy.hosts.$get({ query: { waitMs: String(OFFER_WAIT_MS) } })
    const { hosts = [] } = (await responseJson(request).catch(() => undefined)) ?? {}
    const willing = hosts.find(({ terms }) => terms !== undefined)
    return willing && (willing.name || willing.peer)
  }
}
