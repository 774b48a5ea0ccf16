/** Manages this node's services: starts, updates, lists and stops them. They all share one endpoint. */
import { randomUUID } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { replicasDir } from '../../core/config/paths.ts'
import { includedOf } from '../../files/archive/include/included.ts'
import { spellOutDays } from '../../core/offering/hours.ts'
import { isOwnerOnly } from '../../core/state/recoveries.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { pinJob, type PinningNode, pinPrices, withRequirementsText } from '../../jobs/snapshot.ts'
import { checkTrainingPrivacy } from './training-privacy.ts'
import type { WorkloadFolder } from '../base/workload-folder.ts'
import { Workloads } from '../base/workloads.ts'
import { WorkloadError } from '../base/errors.ts'
import { knownJob, separatelyUploadedPaths, withListingsOf } from '../base/program-job.ts'
import { type Access, type Listener, ServiceAddress, type ServiceAddressOptions } from './address.ts'
import { JoinedServices } from './joined-services.ts'
import type { Backend } from './gateway/backend.ts'
import { INVITING_NODE_ID, type JoinedView } from './joined.ts'
import type { ReplicaNode } from '../base/replicas/replica.ts'
import { Yielding } from './scaling/yielding.ts'
import { Service } from './service.ts'
import { Sharing } from './sharing.ts'
import { BatchRegistry } from './shown-batches.ts'
import {
  baseOf,
  rangeOf,
  type BatchView,
  type ServiceChange,
  type ServicePlan,
  type ServiceSetup,
  type ServiceView
} from './setup.ts'
import type { Served } from './gateway/target.ts'
import {
  inheritPrivacy,
  assertRestrictionsKept,
  restrictions,
  withOrigin,
  withStoredRule,
  type RulesNode
} from '../base/privacy.ts'
import { type Damage, damagedField } from '../base/damage.ts'
import { StateFile } from '../base/state-file.ts'

/** This node, as a value of `--on`. */
const HERE = '@here'

/** A service as a user submits it. */
export interface ServiceSubmission extends ServicePlan {
  name: string
  /** The absolute path of the program's working directory. */
  dir: string
  /** Paths in it that hold secrets and are not packed. */
  without?: string[]
  env: Record<string, string>
  /**
   * The hub model that the service's name was derived from. Different models can yield the same name, and must not
   * replace each other's service.
   */
  namedAfter?: string | undefined
}

export interface ServicesOptions extends Pick<ServiceAddressOptions, 'host'> {
  node: ReplicaNode & Pick<SwarmNode, 'invited' | 'nextAt'> & PinningNode & RulesNode
  dataDir: string
  maxArchiveBytes: () => number
  /** Allowed CORS origins, in addition to local ones. Default: none */
  webOrigins?: readonly string[]
}

/** The services, and how local clients reach them. `address` is the OpenAI base URL, or '' if there are no services. */
export interface ServiceList {
  address: string
  key: string
  services: ServiceView[]
  /** Services of other nodes that this one may use. */
  joined: JoinedView[]
  /** Batches whose service was stopped. Absent if there are none. */
  batches?: BatchView[]
  /** The listen address for remote clients. Absent unless the owner has enabled it. */
  network?: Listener
  damaged?: Damage[]
}

export class Services extends Workloads<Service, ServiceSetup> {
  /** The services' endpoint. Other modules can add routes to it. */
  readonly address: ServiceAddress
  readonly joined: JoinedServices
  readonly sharing: Sharing
  /** Batches whose service was stopped. They resume when it is started again, and keep the endpoint open until then. */
  readonly orphans = new BatchRegistry(() => void this.settleAddress().catch(() => {}))
  readonly #options: ServicesOptions
  readonly #yielding: Yielding

  constructor(options: ServicesOptions) {
    super('service', join(options.dataDir, 'services'), options.node)
    this.#options = options
    this.address = new ServiceAddress({
      folder: this.root,
      host: options.host,
      services: () => this.served(),
      isOwnerOnly: () => isOwnerOnly(options.dataDir),
      webOrigins: options.webOrigins ?? []
    })
    this.joined = new JoinedServices(options.node, join(this.root, '.joined.json'))
    this.sharing = new Sharing(this, options.node)
    this.#yielding = new Yielding({
      services: () => this.all.filter(({ setup }) => setup.failure === undefined),
      nextAt: (job) => options.node.nextAt(job),
      membersOf: (job) => knownJob(options.node, job)?.members ?? [],
      now: () => performance.now()
    })
  }

  /** Restores the services from before the node last stopped. Replicas that still run are adopted. */
  override async open(): Promise<void> {
    this.#options.node.invited.onConnection(async (key, from) => {
      await this.opened()
      return await this.address.admit(key, from)
    })
    try {
      await super.open()
    } finally {
      if (this.#isUsed && !this.isClosed) await this.address.open()
    }
  }

  protected override async prepare(): Promise<void> {
    await this.joined.open()
  }

  protected override async reopen(setup: ServiceSetup): Promise<void> {
    this.#start(this.folder(setup.name), setup)
  }

  get #isUsed(): boolean {
    return this.all.length + this.joined.all.length + this.orphans.all.length > 0
  }

  /** Opens the endpoint if it is in use, and closes it otherwise. */
  async settleAddress(): Promise<void> {
    if (this.#isUsed) await this.address.open()
    else await this.address.pause()
  }

  /**
   * Starts a service, or updates the one with this name without downtime.
   * @throws ArchiveError; WorkloadError NAME_TAKEN
   */
  async begin(submission: ServiceSubmission): Promise<ServiceView> {
    return await this.runSubmission(submission.name, async () => await this.#begin(submission))
  }

  async #begin({ dir, without = [], env, namedAfter, ...plan }: ServiceSubmission): Promise<ServiceView> {
    const { name } = plan
    plan.warm &&= spellOutDays(plan.warm)
    if ((await this.folders()).includes(name)) this.damage.check(name)
    if (this.joined.all.some((joined) => joined.name === name) && this.joined.placesOf(name).length === 0) {
      const message = `this node uses a service ${name} from another node: choose another name, or leave that one with \`swarm serve leave ${name}\``
      throw new WorkloadError('service', 'NAME_TAKEN', message)
    }
    const existing = this.get(name)
    if (namedAfter !== undefined && existing?.isGiven(namedAfter) === false) {
      const message = `a service ${name} already exists and does not serve ${namedAfter}: add --name with another name to start a second one, or with this name to update it`
      throw new WorkloadError('service', 'NAME_TAKEN', message)
    }
    // A pin file records the commit that each hub model name resolved to. Use a new one: an update resolves the names
    // again, and a rollback needs the earlier commits.
    const job = this.withPins(name, await withRequirementsText(plan.job), `hub-pins-${randomUUID()}.json`)
    const { node } = this.#options
    // Read the training job's rule now, so that a wrong name in it is not first reported by a fine-tuning job.
    const tuning = plan.tuning && { tuning: { ...plan.tuning, job: withStoredRule(node, plan.tuning.job) } }
    const requestedPlan = { ...plan, ...tuning, job: withOrigin(node, job, dir) }
    if (existing !== undefined) {
      assertRestrictionsKept('service', name, requestedPlan.job, [existing.setup.job])
      checkTrainingPrivacy(requestedPlan, existing.setup, this.#options.node.jobs())
    }
    const folder = this.folder(name)
    const packOptions = {
      repository: requestedPlan.job.repository,
      included: includedOf(dir, requestedPlan.job),
      maxBytes: this.#options.maxArchiveBytes(),
      without: [...without, ...(await separatelyUploadedPaths(requestedPlan.job))]
    }
    let rules: string[] = []
    const { leftOut, uploadWarnings } = await folder.pack(dir, packOptions, async ({ file: archive, secrets }) => {
      const inputs = await this.#pinInputs(requestedPlan, folder.copiesDir)
      const snapshot = { ...inputs, job: await this.#options.node.secrets.check(inputs.job, secrets) }
      const { restrictedBy, audience } = await this.#options.node.datasetRules.check(snapshot.job, archive)
      rules = restrictedBy
      const pinned = await this.#pinPrices(snapshot, audience, existing?.setup)
      if (existing !== undefined) return await existing.replace(() => pinned, { archive, env })
      const setup = { ...pinned, generation: 1, openedAt: Date.now() }
      await folder.save(setup, { archive, env })
      this.#start(folder, setup, true)
    })
    return { ...(await this.view(name)), uploadWarnings, leftOut, ...restrictions(rules) }
  }

  /**
   * Pins the inputs of future replicas and fine-tuning jobs: fixes the versions of their requirements, image and
   * datasets.
   * @throws SwarmError
   */
  async #pinInputs<Plan extends ServicePlan>(plan: Plan, copiesDir: string): Promise<Plan> {
    const { node } = this.#options
    const { tuning } = plan
    const programText = tuning?.program && (await readFile(tuning.program, 'utf8'))
    const job = await pinJob(node, plan.job, copiesDir)
    if (tuning === undefined) return { ...plan, job }
    // Adapters must be trained on the model that is served.
    const training = await pinJob(node, withListingsOf(tuning.job, [job]), copiesDir)
    return { ...plan, job, tuning: { ...tuning, base: baseOf(tuning), job: training, programText } }
  }

  async #pinPrices<Plan extends ServicePlan>(
    plan: Plan,
    audience: PeerId[] | undefined,
    previousPlan: ServicePlan | undefined
  ): Promise<Plan> {
    const { node } = this.#options
    const { tuning } = plan
    const job = await pinPrices(node, plan.job, audience, previousPlan?.job)
    if (tuning === undefined) return { ...plan, job }
    const training = inheritPrivacy(job, tuning.job)
    const restriction = await node.datasetRules.check(training)
    const { prices } = await pinPrices(node, training, restriction.audience, previousPlan?.tuning?.job)
    return { ...plan, job, tuning: { ...tuning, job: { ...tuning.job, prices } } }
  }

  /** The damaged services, batches, fine-tuning jobs and client files, and the files that all services share. */
  async damaged(): Promise<Damage[]> {
    const damaged = this.damage.all
    for (const name of ['.access.json', '.keys.json', '.joined.json']) {
      const message = await new StateFile(join(this.root, name), this.kind).problem()
      if (message !== undefined) damaged.push({ name, message })
    }
    return damaged
  }

  async list(): Promise<ServiceList> {
    await this.opened()
    const damaged = damagedField(await this.damaged())
    if (!this.#isUsed) return { address: '', key: '', services: [], joined: [], ...damaged }
    const access = await this.address.open()
    const services = this.all.map((service) => service.view(originOf(access)))
    const batches = this.orphans.all
    return {
      address: `${originOf(access)}/v1`,
      key: access.key,
      services: services.sort((a, b) => b.openedAt - a.openedAt),
      joined: this.joined.all.map(({ view }) => this.withPlaces(view)),
      ...damaged,
      ...(batches.length === 0 ? {} : { batches }),
      ...(access.network === undefined ? {} : { network: access.network })
    }
  }

  /** @throws WorkloadError UNKNOWN */
  async view(name: string): Promise<ServiceView> {
    const view = await this.#view(name)
    // A standby's node also forwards requests of this name, which the place that answers them counts.
    const figures = (await this.address.metricsOf(name)).filter(({ replica }) => replica !== INVITING_NODE_ID)
    return { ...view, figures }
  }

  async #view(name: string): Promise<ServiceView> {
    await this.opened()
    const service = this.#find(name)
    return service.view(originOf(await this.address.open()))
  }

  /** Resolves with the view once it is newer than `since`, or when the signal aborts. */
  async wait(name: string, since: number, signal: AbortSignal): Promise<ServiceView> {
    const hasChanged = ({ version }: ServiceView): boolean => version > since
    return await this.changes.until(async () => await this.#view(name), hasChanged, signal)
  }

  /**
   * Applies a change that does not need a new program.
   * @throws WorkloadError UNKNOWN
   */
  async change(name: string, change: ServiceChange): Promise<ServiceView> {
    return await this.runExclusive(name, async () => {
      await this.#find(name).change(change)
      return await this.view(name)
    })
  }

  async names(): Promise<string[]> {
    await this.opened()
    return this.setups().map(({ name }) => name)
  }

  /** The configurations of all services, in no particular order. */
  setups(): ServiceSetup[] {
    return this.all.map(({ setup }) => setup)
  }

  /**
   * Stops the replicas and removes the service. Their logs are kept.
   * @throws WorkloadError UNKNOWN
   */
  async stop(name: string): Promise<void> {
    await this.runExclusive(name, async () => {
      if (await this.damage.remove(name)) return
      const service = this.#find(name)
      this.drop(name)
      await service.end()
      await this.erase(name)
      await this.settleAddress()
      this.changes.tell()
    })
  }

  /** Closes the endpoint. Replicas keep running, and calls to `wait` stay pending until their signals abort. */
  override async close(): Promise<void> {
    // The endpoint is first, so that its requests learn the true reason.
    await this.address.close()
    await super.close()
    this.joined.close()
  }

  /** Like `close`, but stops the replicas too, and resolves once they have ended. The next `open` starts new ones. */
  async release(): Promise<void> {
    await this.opened()
    await this.address.close()
    await Promise.all([this.close(), ...this.all.map(async (service) => await service.end())])
    const replicas = this.all.flatMap((service) => service.replicas.all)
    await Promise.allSettled(replicas.map(async ({ id }) => await this.#options.node.wait(id)))
  }

  #start(folder: WorkloadFolder<ServiceSetup>, setup: ServiceSetup, isNew = false): void {
    const { node } = this.#options
    const now = (): number => performance.now()
    const results = join(replicasDir(this.#options.dataDir), setup.name)
    const onChange = (): void => this.changes.tell()
    const makeRoom = (waiter: Service): void => this.#yielding.makeRoomFor(waiter)
    const service = new Service({ node, folder, results, setup, isNew, now, onChange, makeRoom })
    this.add(setup.name, service)
    service.start()
  }

  /** The services as the gateway sees them. Of two with one name, the owner's requests go to the first. */
  served(): Served[] {
    const local = this.all.map((service) => ({
      ...servedAs(service.setup.name, service),
      lacksReplicas: service.lacksReplicas
    }))
    const preferred: Served[] = []
    const others: Served[] = []
    for (const one of this.joined.all) {
      const joined = {
        ...servedAs(one.name, one),
        isJoined: true,
        refreshModels: async () => await one.refreshModels()
      }
      const standby = this.#isStandby(one.name) ? local.find(({ name }) => name === one.name) : undefined
      const ready = (): readonly Backend[] => (one.ready().length > 0 ? one.ready() : (standby?.ready() ?? []))
      // The request that finds the host gone continues at the standby.
      if (standby !== undefined && one.ready().length > 0) preferred.push({ ...joined, ready, hold: standby.hold })
      else others.push(joined)
    }
    return [...preferred, ...local, ...others]
  }

  /** Adds where the owner's own service runs. */
  withPlaces(view: JoinedView): JoinedView {
    const elsewhere = this.joined.placesOf(view.name).map(({ on }) => on)
    if (elsewhere.length === 0) return view
    if (this.get(view.name) === undefined) return { ...view, places: elsewhere }
    return { ...view, places: this.#isStandby(view.name) ? [...elsewhere, HERE] : [HERE, ...elsewhere] }
  }

  /** Whether this node's service may scale to zero, and stands in for the owner's service on a host. */
  #isStandby(name: string): boolean {
    const setup = this.get(name)?.setup
    return setup !== undefined && rangeOf(setup).min === 0 && this.joined.placesOf(name).some((each) => !each.isStandby)
  }

  #find(name: string): Service {
    const service = this.get(name)
    if (service !== undefined) return service
    this.damage.check(name)
    const isOthers = this.joined.all.some((one) => one.name === name) && this.joined.placesOf(name).length === 0
    const message = isOthers
      ? `${name} is a service of another node; to stop using it: swarm serve leave ${name}`
      : `this node has no service ${name}; \`swarm serve list\` shows its services`
    throw new WorkloadError('service', 'UNKNOWN', message)
  }
}

function servedAs(name: string, backends: Omit<Served, 'name'>): Served {
  const { models, prefixes, queue, spare } = backends
  let contextLengths: ReturnType<Served['contextLengths']> | undefined
  return {
    name,
    models,
    prefixes,
    queue,
    spare,
    contextLengths: () => (contextLengths ??= backends.contextLengths()),
    isGiven: (model) => backends.isGiven(model),
    hold: async (signal) => await backends.hold(signal),
    limits: () => backends.limits(),
    ready: () => backends.ready()
  }
}

function originOf({ port }: Access): string {
  return `http://127.0.0.1:${port}`
}
