/**
 * Applies this machine's `only` and `strict` settings and dataset restrictions, which the remote host's node cannot
 * see.
 */
import { isWithin, stricterOf } from '../../core/text/only.ts'
import { needsThisMachine } from '../../deputies/own/webhooks.ts'
import { isNodeFolder } from '../../files/archive/node-folder.ts'
import type { Finding } from '../../files/archive/secret-search.ts'
import { idOf, SecretError, unallowedSecrets } from '../../files/secrets/judge.ts'
import type { Invocation } from '../command/command.ts'
import { UsageError } from '../command/errors.ts'
import { ensureNode } from '../connection/background.ts'
import type { NodeLocation } from '../connection/connect.ts'
import { plain } from '../format/text.ts'
import { responseJson, type ApiClient } from '../http/client.ts'
import type { HandoverJob } from '../schema/deputy.ts'
import { warn } from '../terminal/output.ts'
import { isService, type Job, partsOf, type Submission } from './submission.ts'
import { UnsupportedOnHostError } from './upload.ts'

const PATHS_PER_REQUEST = 1000

/** The work may not go to the user's deputy. */
export class DeputyObstacleError extends UsageError {
  /** A clause that follows "because". */
  readonly reason: string

  constructor(reason: string, hint = 'submit it on this machine') {
    super(`your deputy cannot take this work, because ${plain(reason)}`, hint)
    this.reason = reason
  }
}

export class LocalRules {
  readonly #nodeLocation: NodeLocation
  readonly #invocation: Invocation<object>
  readonly #isDeputy: boolean

  constructor(nodeLocation: NodeLocation, invocation: Invocation<object>, isDeputy = false) {
    this.#isDeputy = isDeputy
    this.#nodeLocation = nodeLocation
    this.#invocation = invocation
  }

  /** The `strict` setting of this machine. */
  get strict(): boolean {
    return this.#nodeLocation.config.strict
  }

  get inPlace(): boolean {
    return this.#nodeLocation.config.inPlace
  }

  /** The `only` setting, which restricts the providers that may run jobs. Empty if the user has not set it. */
  async only(): Promise<string> {
    const node = await this.#node()
    const runningNodeRule = node && (await responseJson(node.privacy.$get())).only
    return strictest(this.#nodeLocation.config.only, runningNodeRule, "this machine's running node")
  }

  async saveOnly(only: string): Promise<object> {
    const node = await ensureNode(this.#nodeLocation, this.#invocation)
    return await responseJson(node.privacy.$put({ json: { only } }))
  }

  /** Gives a deputy's job the webhooks of the `notify` setting, and warns of the targets that it cannot reach. */
  applyNotifySetting(job: Job): void {
    const { notify } = this.#nodeLocation.config
    if (!this.#isDeputy || job.notify !== undefined || notify.length === 0) return
    job.notify = notify.filter((target) => !needsThisMachine(target))
    if (job.notify.length < notify.length)
      warn(this.#invocation.output.err, 'of the targets in your setting `notify`, a deputy reaches only https webhooks')
  }

  /** @throws DeputyObstacleError */
  async checkHost(body: Submission): Promise<void> {
    const node = this.#isDeputy ? await this.#node() : undefined
    const reason = node && (await findObstacle(node, body, true))
    if (reason !== undefined) throw new DeputyObstacleError(reason)
  }

  /**
   * @throws UsageError if a job uses one of this machine's named datasets, or the node's error if a file is restricted
   */
  async checkDatasets(jobs: readonly Job[], files: readonly string[]): Promise<void> {
    const node = await this.#node()
    if (node === undefined) return
    const { sets } = await responseJson(node.data.$get())
    for (const { name, path } of jobs.flatMap(({ data = [] }) => data)) {
      const localDataset = path === undefined ? sets.find((set) => set.name === name) : undefined
      if (localDataset === undefined) continue
      const hint =
        localDataset.only === undefined
          ? `upload it with --data ${name}=${localDataset.path}`
          : 'its rule would be lost; run without --on'
      throw new UnsupportedOnHostError(`this machine's named dataset ${name}`, hint)
    }
    if (!sets.some(({ only }) => this.#isDeputy || only !== undefined)) return
    const names = jobs.flatMap(({ data = [] }) => data.map(({ name }) => name))
    for (let offset = 0; offset < files.length; offset += PATHS_PER_REQUEST) {
      const [path = '', ...morePaths] = files.slice(offset, offset + PATHS_PER_REQUEST)
      const { datasets = [] } = await responseJson(node.data.admit.$post({ json: { path, morePaths } }))
      // The deputy's audit trail knows only the names of `--data`, so `swarm data where` would miss this work.
      const unnamed = this.#isDeputy ? datasets.find((name) => !names.includes(name)) : undefined
      if (unnamed !== undefined)
        throw new DeputyObstacleError(`it has files from the named dataset ${unnamed}, which only this machine tracks`)
    }
  }

  /** Adds to the secrets that the user has allowed to upload, and returns all of them. */
  async allowSecrets(allow: string[]): Promise<{ allowed: string[] }> {
    const node = await ensureNode(this.#nodeLocation, this.#invocation)
    return await responseJson(node.privacy.secrets.$post({ json: { allow } }))
  }

  /**
   * A deputy's host is somebody else's machine, so this comes before the upload. Returns the IDs of the secrets, which
   * the deputy must allow too.
   * @throws SecretError
   */
  async checkSecrets(findings: readonly Finding[], dirs: readonly string[]): Promise<string[]> {
    if (findings.length === 0) return []
    const { allowed } = await this.allowSecrets([])
    const secrets = await unallowedSecrets(findings, dirs, new Set(allowed))
    if (secrets.length > 0) throw new SecretError(secrets, dirs)
    return findings.map(idOf)
  }

  /** Starts the local node if needed. Returns undefined on a machine that never had a node, and so has no datasets. */
  async #node(): Promise<ApiClient | undefined> {
    return (await isNodeFolder(this.#nodeLocation.dataDir))
      ? await ensureNode(this.#nodeLocation, this.#invocation)
      : undefined
  }
}

/**
 * Why work must stay on this machine instead of going to the deputy, as a clause that follows "because".
 * @param isChosen the work must go to the deputy, so only a prohibition counts
 */
export async function findObstacle(node: ApiClient, body: Submission, isChosen: boolean): Promise<string | undefined> {
  const jobs = partsOf(body).map(({ job }) => job as HandoverJob)
  return (await responseJson(node.deputy.check.$post({ json: { jobs, isChosen, isService: isService(body) } }))).reason
}

/**
 * A job's `only` overrides the host's setting, even if that changes later. So it is sent only if the host's setting is
 * less strict than the local one.
 */
export function onlyToSend(localRule: string, hostRule: string, host: string): string | undefined {
  return isWithin(hostRule, localRule) ? undefined : strictest(localRule, hostRule, host)
}

/**
 * Returns the stricter of two `only` rules.
 * @throws UsageError if neither rule includes the other
 */
function strictest(localRule: string | undefined, otherRule: string | undefined, otherOwner: string): string {
  const only = localRule && otherRule ? stricterOf(localRule, otherRule) : localRule || otherRule || ''
  if (only !== undefined) return only
  throw new UsageError(
    `your setting 'only ${localRule}' conflicts with 'only ${otherRule}' of ${otherOwner}`,
    'choose with --only'
  )
}
