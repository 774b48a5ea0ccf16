/** Keeps known secrets from other people's machines. Every upload of a job's files passes here. */
import { basename, isAbsolute, join, relative } from 'node:path'
import type { AudienceRule } from '../../../protocol/job-spec.ts'
import type { Contacts } from '../../../protocol/contacts.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { audienceOf } from '../../../protocol/requester/audience.ts'
import type { Config } from '../../core/config/index.ts'
import type { Stored } from '../../core/state/schemas.ts'
import { readState, writeState } from '../../core/state/state-files.ts'
import { type Finding, secretsIn, secretsOfCall } from '../../files/archive/secret-search.ts'
import { isLocalDataPath } from '../../files/data/address.ts'
import { withoutDigest } from '../../files/data/errors.ts'
import type { DataLibrary } from '../../files/data/library.ts'
import { filesOfImage } from '../../files/images/own-images.ts'
import { searchPaths } from '../../files/secrets/find.ts'
import { SecretError, type SecretFile, unallowedSecrets } from '../../files/secrets/judge.ts'
import { SENT_FOLDER, takeSendLines } from '../../lease/environment/packages/supplied.ts'
import type { JobSubmission } from '../job.ts'

type OutgoingJob = Pick<
  JobSubmission,
  'only' | 'withinSetting' | 'datasets' | 'origin' | 'data' | 'image' | 'packages' | 'requirements' | 'requirementsText'
> &
  Partial<Pick<JobSubmission, 'env'>>

export interface SecretGuardOptions {
  parts: {
    self: PeerId
    config: Pick<Config, 'dataDir' | 'offer'>
    library: Pick<DataLibrary, 'path' | 'secretsIn'>
    people: { readonly contacts: Contacts }
  }
  rulesOf: (job: OutgoingJob) => AudienceRule[]
}

export type SecretRules = Pick<SecretGuard, 'check' | 'admit' | 'allow'>

export class SecretGuard {
  readonly #options: SecretGuardOptions
  readonly #file: string

  constructor(options: SecretGuardOptions) {
    this.#options = options
    this.#file = join(options.parts.config.dataDir, 'allowed-secrets.json')
  }

  /**
   * Checks a job or a workload once, after its files were packed and pinned. If it has a secret and only the user's own
   * machines can get it, returns it with a rule that keeps it so.
   * @param packed the findings in its archive
   * @param inputs other files that it sends
   * @throws SecretError
   */
  async check<Job extends OutgoingJob>(job: Job, packed: readonly Finding[] = [], inputs: string[] = []): Promise<Job> {
    const { image = '', origin } = job
    const context = isAbsolute(image) ? await filesOfImage(withoutDigest(image)) : []
    const findings = [
      ...packed,
      ...inRequirements(job),
      ...secretsOfCall(job.env, origin?.dirs?.[0]),
      ...(await this.#inDatasets(job)),
      ...(await inLocalPackages(job)),
      ...(await searchPaths([...inputs, ...context]))
    ]
    const secrets = await this.#unallowed(findings, origin?.dirs)
    const [first] = secrets
    if (first === undefined) return job
    if (!this.#allowsOnlyOwn(this.#options.rulesOf(job))) throw new SecretError(secrets, origin?.dirs)
    return { ...job, origin: { ...origin, secretIn: first.file } }
  }

  /** Checks files before they are sent into a running job, which has these rules. @throws SecretError */
  async admit(paths: readonly string[], rules: readonly AudienceRule[] | undefined, dirs?: string[]): Promise<void> {
    if (this.#allowsOnlyOwn(rules)) return
    const secrets = await this.#unallowed(await searchPaths(paths), dirs)
    if (secrets.length > 0) throw new SecretError(secrets, dirs)
  }

  /** Remembers the user's yes to these IDs of a `SecretError`. Returns all that she has allowed. */
  allow(added: readonly string[]): string[] {
    const ids = [...new Set([...this.#allowed(), ...added])]
    if (added.length > 0) writeState(this.#file, { ids })
    return ids
  }

  #allowed(): string[] {
    return readState<Stored<'allowedSecrets'>>(this.#file)?.ids ?? []
  }

  async #unallowed(findings: readonly Finding[], dirs: readonly string[] = []): Promise<SecretFile[]> {
    return findings.length === 0 ? [] : await unallowedSecrets(findings, dirs, new Set(this.#allowed()))
  }

  /** False if no machine can run the job yet, because the user is then about to add somebody. */
  #allowsOnlyOwn(rules: readonly AudienceRule[] | undefined): boolean {
    const { people, self, config } = this.#options.parts
    const audience = audienceOf(people.contacts, rules)?.filter((peer) => peer !== self || config.offer) ?? []
    return audience.length > 0 && audience.every((peer) => people.contacts.mine.includes(peer))
  }

  /** Results came from a provider, and buckets and hubs are not this machine's files. */
  async #inDatasets({ data = [] }: OutgoingJob): Promise<Finding[]> {
    const { library } = this.#options.parts
    const findings: Finding[][] = []
    for (const set of data) {
      const { name, path, listing, except, convertedFrom, isResult, isPending } = set
      if ('from' in set || isResult === true || isPending === true) continue
      const root = path ?? library.path(name)
      if (![root, convertedFrom ?? root].every(isLocalDataPath)) continue
      const found = await library.secretsIn(root, listing, except)
      findings.push(found.map((finding) => ({ ...finding, file: convertedFrom ?? finding.file })))
    }
    return findings.flat()
  }
}

/** Providers get the text with its comments, also if the file is left out of the archive. */
function inRequirements({ requirements, requirementsText = '' }: OutgoingJob): Finding[] {
  const secrets = secretsIn(Buffer.from(requirementsText))
  return requirements === undefined || secrets === undefined ? [] : [{ ...secrets, file: requirements }]
}

/** The packages that were copied from a local path, each finding under the name of its original. */
async function inLocalPackages({ packages }: OutgoingJob): Promise<Finding[]> {
  const findings: Finding[] = []
  for (const { folder, copyOf } of takeSendLines(packages?.text).sent) {
    if (copyOf === undefined) continue
    const copy = join(folder, SENT_FOLDER, basename(folder))
    for (const finding of await searchPaths([copy]))
      findings.push({ ...finding, file: join(copyOf, relative(copy, finding.file)) })
  }
  return findings
}
