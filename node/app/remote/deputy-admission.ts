/**
 * The only way by which logins reach a deputy. The deputy first accepts the work by its size and its servers, then the
 * user agrees, and only then is anything of the work sent.
 */
import type { LoginKind } from '../../deputies/own/schema.ts'
import type { JobSources } from '../../jobs/job.ts'
import type { Invocation } from '../command/command.ts'
import { ensureNode } from '../connection/background.ts'
import type { NodeLocation } from '../connection/connect.ts'
import { plain, shellWord } from '../format/text.ts'
import { responseJson } from '../http/client.ts'
import { askConsent, canAsk, YES_NO } from '../terminal/question.ts'
import type { HostLink } from './host-link.ts'
import { DeputyObstacleError } from './local-rules.ts'
import type { NeededLogins } from './needed-logins.ts'
import { sourcesOf } from './sources.ts'
import type { Admission, Footprint } from './wire.ts'

const PROMPT_TIMEOUT_MS = 10 * 60_000
const LOGIN_NAMES: Readonly<Record<LoginKind, string>> = {
  bucket: 'bucket keys',
  hub: 'Hugging Face token',
  registry: 'registry login'
}

export class DeputyAdmission {
  readonly #link: HostLink
  readonly #local: NodeLocation
  readonly #invocation: Invocation<{ yes?: true }>

  constructor(link: HostLink, local: NodeLocation, invocation: Invocation<{ yes?: true }>) {
    this.#link = link
    this.#local = local
    this.#invocation = invocation
  }

  /**
   * @param footprint of the files that would be uploaded
   * @returns what to `give` once the work's files have arrived
   * @throws DeputyObstacleError, or the deputy's refusal
   */
  async admit(
    jobs: ReadonlyArray<JobSources & { apt?: string }>,
    footprint?: Footprint
  ): Promise<NeededLogins | undefined> {
    const sources = sourcesOf(jobs)
    const needed = Object.values(sources).some((list: unknown[]) => list.length > 0)
      ? await (await import('./needed-logins.ts')).findNeededLogins(sources, this.#local.config, this.#invocation.env)
      : undefined
    const admission: Admission = {
      footprint,
      servers: needed?.servers ?? [],
      hubs: sources.models.map(({ hub }) => ({ hub })),
      usesApt: jobs.some(({ apt }) => apt !== undefined)
    }
    await this.#link.call('POST', '/admission', JSON.stringify(admission))
    await this.#checkAgreed(needed?.purposes ?? [])
    return needed
  }

  /** An upload can take long, and the user may have logged out meanwhile. @throws DeputyObstacleError */
  async give({ logins, purposes }: NeededLogins): Promise<void> {
    await this.#checkAgreed(purposes)
    await this.#link.call('PUT', '/logins', JSON.stringify(logins))
  }

  /** One question covers all kinds of login that the user has not decided on. Her answer lasts until she logs out. */
  async #checkAgreed(purposes: NeededLogins['purposes']): Promise<void> {
    if (purposes.length === 0) return
    const client = await ensureNode(this.#local, this.#invocation)
    const { deputy } = await responseJson(client.deputy.$get({ query: {} }))
    const missing = purposes.filter(({ kind }) => deputy?.logins?.[kind] !== true)
    if (missing.length === 0) return
    const { host } = this.#link
    const kinds = Map.groupBy(missing, ({ kind }) => kind)
    const needs = [...kinds].map(([kind, [first]]) => `your ${LOGIN_NAMES[kind]} for ${plain(first?.source ?? '')}`)
    const isDeclined = missing.some(({ kind }) => deputy?.logins?.[kind] === false)
    const answer = isDeclined ? undefined : await this.#ask(needs.join(' and '))
    if (answer !== undefined) {
      const json = Object.fromEntries([...kinds.keys()].map((kind) => [kind, answer]))
      await responseJson(client.deputy.logins.$put({ json }))
    }
    if (answer === true) return
    const command = `swarm deputy use ${shellWord(host)} --logins`
    throw new DeputyObstacleError(`it needs ${needs.join(' and ')}, which ${host} gets only after \`${command}\``)
  }

  /** Undefined without an answer. `--yes` is none: scripts pass it for other questions. */
  async #ask(needs: string): Promise<boolean | undefined> {
    const { flags, output } = this.#invocation
    if (flags.yes === true || !canAsk(output)) return undefined
    const { host } = this.#link
    output.err.line(`\r\u001b[KThis work needs ${needs}. ${host}'s owner could read and use that until the work ends.`)
    const question = `Give ${host} such logins, now and for later work? [y/N]`
    return await askConsent(output.err, question, YES_NO, false, AbortSignal.timeout(PROMPT_TIMEOUT_MS))
  }
}
