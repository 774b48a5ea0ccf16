/**
 * The resources of a provider: dataset cache, built environments, a pre-created job network, GPU monitoring and the
 * work runtime. They are opened only once the machine is both configured and able to run jobs.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { ProviderSettings } from '../../../../protocol/provider-settings.ts'
import type { PeerId, UnitId } from '../../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../../protocol/peer.ts'
import type { Duplex } from 'node:stream'
import type { Gpus } from '../../../lease/gpus/gpus.ts'
import { type MeasuredUnit, runInSandbox } from '../../../lease/gpus/meter.ts'
import type { GpuSandboxes } from '../../../lease/gpus/sandbox.ts'
import { hasAbility } from '../../../machine/privileged/abilities.ts'
import type { GpuDevice } from '../../../machine/privileged/verbs.ts'
import { BenchmarkServer } from '../../measuring/own-units.ts'
import type { Clock } from '../../../core/clock.ts'
import { VolumeStore } from '../../../lease/volumes/store.ts'
import { relationOf } from '../../../../protocol/requester/audience.ts'
import type { Config } from '../../../core/config/index.ts'
import type { Layers } from '../../../lease/environment/layers/layers.ts'
import type { LayerStore } from '../../../lease/image/layer-store.ts'
import type { EventLog } from '../../../core/events/events.ts'
import type { NodeBlobs } from '../../../files/transfer/node-blobs.ts'
import type { WorkRuntime } from '../../../lease/work/work.ts'
import { ownerName } from '../../../lease/work/names.ts'
import { type Environments, openEnvironments } from './environments.ts'
import { jobName } from '../../../lease/work/names.ts'
import { canMount, discardInterrupted, type Host, hostWarnings, workFolder } from './host.ts'
import { KeepAwake } from './keep-awake.ts'
import type { Pythons } from './pythons.ts'
import { type HostingChange, hostSettings, type HostSettings } from './settings.ts'

const MIB = 2 ** 20

/** The host's resources that leases use. All are absent until it can run jobs. */
export interface HostParts {
  /** The Python environments of jobs. */
  layers?: Layers | undefined
  /** Python versions other than the provider's default. */
  pythons?: Pythons | undefined
  gpus?: Gpus | undefined
  /** The unpacked layers of container images. */
  imageLayers?: LayerStore | undefined
  volumes?: VolumeStore
  onLeaseCount?: (count: number) => void
}

export interface HostingOptions {
  config: Config
  version: string
  clock: Clock
  bulk: Pick<NodeBlobs, 'openCache'>
  makeWork: (host: Host, parts: HostParts) => WorkRuntime
  /** Probes the host again, as if offering were enabled. */
  probe: (previous: Host) => Promise<Host>
  /** This node's id, and the units on which jobs run. Both are needed to detect the owner's own GPU use. */
  self: PeerId
  leased: () => ReadonlySet<UnitId>
  stateOf: () => PeerState
  events: EventLog
}

export class Hosting {
  /** Open even if the machine no longer runs jobs, so that requesters can delete their volumes. */
  readonly volumes: VolumeStore
  #options: HostingOptions
  #host: Host
  #work: WorkRuntime
  #environments: Environments | undefined
  #pythons: Pythons | undefined
  #gpus: Gpus | undefined
  #imageLayers: LayerStore | undefined
  #onChange = (): void => {}
  #retrying: Promise<void> | undefined
  #warnings: string[] = []
  readonly #benchmarkServer: BenchmarkServer
  readonly #keepAwake: KeepAwake

  private constructor(options: HostingOptions, host: Host) {
    this.#options = options
    this.#host = host
    this.#keepAwake = new KeepAwake(options.config)
    this.#work = options.makeWork(host, {})
    const { clock, leased, stateOf } = options
    this.volumes = volumeStore(options, () => this.#onChange())
    this.#benchmarkServer = new BenchmarkServer({
      settings: () => stateOf().provider.live.settings,
      leased,
      units: () => measurableUnits(this.#host),
      run: () => {
        const sandboxes = sandboxesOf(options.config, this.#host)
        return sandboxes && runInSandbox(sandboxes)
      },
      now: () => clock.monoMs(),
      onChange: () => this.#onChange()
    })
  }

  static async open(options: HostingOptions, host: Host): Promise<Hosting> {
    const hosting = new Hosting(options, host)
    await hosting.volumes.open()
    if (host.missing.length === 0) await hosting.#prepare(host)
    return hosting
  }

  get host(): Host {
    return this.#host
  }

  /** The work runtime. It is replaced when the machine becomes able to run jobs. */
  get work(): WorkRuntime {
    return this.#work
  }

  /** The size and limit of the image cache. Undefined if this host runs no images. */
  get imageSpace(): { usedBytes: number; maxBytes: number } | undefined {
    const layers = this.#imageLayers
    return layers && { usedBytes: layers.usedBytes, maxBytes: layers.maxBytes }
  }

  /** The cached images. Available even if the machine no longer runs images, so that they can be deleted. */
  async storedImages(): Promise<LayerStore | undefined> {
    const dir = join(this.#options.config.dataDir, 'image-layers')
    if (this.#imageLayers !== undefined || !existsSync(dir)) return this.#imageLayers
    const { LayerStore } = await import('../../../lease/image/layer-store.ts')
    const store = new LayerStore({ dir, maxBytes: Infinity, privileged: undefined })
    await store.open()
    return store
  }

  /** Warnings about features that the settings enable but this machine does not support. */
  warnings(settings: Pick<ProviderSettings, 'offering' | 'runtimeMissing'>): string[] {
    return [
      ...hostWarnings(this.#options.config, this.#host, settings),
      ...this.#warnings,
      ...this.#keepAwake.warnings,
      ...(this.#gpus?.warnings ?? []),
      ...(this.#pythons?.warnings ?? [])
    ]
  }

  /** The provider's settings that depend on this machine. */
  async settings(): Promise<HostSettings> {
    const { config, version } = this.#options
    return { ...hostSettings(config, this.#host, version), ...(await this.dynamicSettings()) }
  }

  /** The settings that can change while the machine is offered. */
  async dynamicSettings(): Promise<HostingChange> {
    const environments = { ...(await this.#environments?.settings()), ...(await this.#pythonSettings()) }
    environments.reusable?.push(...((await this.#pythons?.reusable()) ?? []))
    // The GPUs are read last, because one that fails while the environments are read must not be offered.
    const {
      units = this.#host.resources?.units ?? [],
      withheld = [],
      testing = [],
      ...ncclLimits
    } = this.#gpus?.settings() ?? {}
    const heldImages = this.#imageLayers?.images ?? []
    return {
      units,
      withheld,
      testing: [...testing, ...this.#benchmarkServer.measured],
      ...ncclLimits,
      heldImages,
      heldVolumes: this.volumes.held,
      ...environments
    }
  }

  async #pythonSettings(): Promise<Partial<Pick<ProviderSettings, 'versions' | 'installedPythons'>>> {
    if (this.#pythons === undefined) return {}
    const { config, version } = this.#options
    const { pythons, installedPythons } = await this.#pythons.settings()
    return { versions: { ...hostSettings(config, this.#host, version).versions, pythons }, installedPythons }
  }

  /** Probes the machine again if it could not run jobs, and prepares it if now it can. */
  async retry(): Promise<void> {
    if (this.#host.missing.length === 0 && this.#retrying === undefined) return
    this.#retrying ??= this.#retry().finally(() => {
      this.#retrying = undefined
    })
    await this.#retrying
  }

  async #retry(): Promise<void> {
    const host = await this.#options.probe(this.#host)
    if (host.missing.length === 0) {
      await this.#prepare(host)
      this.keepReady()
    } else this.#host = host
  }

  /** Sets `#host` last, so that `retry` repeats a preparation that has failed. */
  async #prepare(host: Host): Promise<void> {
    const { config, clock, bulk, makeWork } = this.#options
    await bulk.openCache()
    // If this fails, the first job tries again and reports why.
    await prepareVenv(host).catch(() => {})
    this.#environments = await openEnvironments(config, host, clock)
    this.#environments?.subscribe(() => this.#onChange())
    this.#pythons = await openPythons(this.#options, host, () => this.#onChange())
    this.#gpus = await openGpus(this.#options, host)
    this.#gpus?.subscribe(() => this.#onChange())
    this.#imageLayers = await openImageLayers(config, host, () => this.#onChange())
    const { layers } = this.#environments ?? {}
    this.#work = makeWork(host, {
      layers,
      pythons: this.#pythons,
      gpus: this.#gpus,
      imageLayers: this.#imageLayers,
      volumes: this.volumes,
      onLeaseCount: (count) => void this.#keepAwake.update(count)
    })
    this.#host = host
  }

  /**
   * Pre-creates the next job's network, which saves 50 ms between the reservation of its units and its first packet.
   * Also starts the GPU self-tests.
   */
  keepReady(): void {
    if (this.#host.missing.length > 0) return
    this.#gpus?.start()
    void this.#host.privileged?.keepReady(1).catch((error: Error) => {
      this.#warnings = [
        `jobs start 50 ms later here, because job networks cannot be created in advance: ${error.message}`
      ]
    })
  }

  /** Removes the files of interrupted leases that the journal does not have, as after it was restored from a backup. */
  async discardUnknownLeases(self: PeerId): Promise<void> {
    const { config, stateOf } = this.#options
    const known = Object.values(stateOf().provider.table.leases).map(({ job, attempt }) => jobName(self, job, attempt))
    for (const name of this.#host.interrupted?.keys() ?? [])
      if (!known.includes(name)) await discardInterrupted(this.#host, config.dataDir, name)
  }

  /** Retests the GPUs that have failed their test. */
  async testGpus(): Promise<void> {
    await this.#gpus?.retry()
  }

  /** Lets a requester benchmark this machine's units. @throws TransferError */
  measure(from: PeerId): (connection: Duplex) => Promise<void> {
    return this.#benchmarkServer.admit(from)
  }

  /** Changes the power limit of all GPUs, including leased ones. */
  async limitPower(setting: string): Promise<void> {
    await this.#gpus?.limitPower(setting)
    await this.#work.limitPower()
  }

  /** Sets the callback for when an environment is added or removed, or a GPU is offered or withheld. */
  subscribe(onChange: () => void): void {
    this.#onChange = onChange
  }

  async close(): Promise<void> {
    this.#onChange = () => {}
    await this.#retrying?.catch(() => {})
    try {
      await this.#host.privileged?.keepReady(0)
      await Promise.all([this.#work.close(), this.#gpus?.close()])
    } finally {
      await this.#keepAwake.update(0)
    }
    await this.volumes.close()
    await Promise.all([this.#environments?.close(), this.#pythons?.close(), this.#imageLayers?.close()])
  }
}

/**
 * Prepares the managed Python for sandboxes that need a copy of it. Runs before the machine is offered, since a job's
 * other members would time out while Python is copied.
 */
async function prepareVenv({ privileged, environment }: Host): Promise<void> {
  if (!hasAbility(privileged, 'copies') || environment === undefined) return
  const { addStartupFiles } = await import('../../../lease/environment/startup-files.ts')
  const { SandboxPaths } = await import('../../../lease/sandbox/spec.ts')
  await addStartupFiles(environment, SandboxPaths.swarm).catch(() => {})
  await privileged.prepareVenv(environment.path)
}

function volumeStore({ config, clock, self, stateOf, events }: HostingOptions, onChange: () => void): VolumeStore {
  return new VolumeStore({
    dir: join(config.dataDir, 'volumes'),
    maxBytes: config.volumeMib * MIB,
    isInPool: config.poolSlot !== undefined,
    now: () => clock.wallMs(),
    isStranger: (peer) => peer !== self && relationOf(stateOf().requester.contacts, peer) === 'stranger',
    onChange,
    onError: ({ message }) => events.emit({ event: 'housekeeping:failed', reason: message })
  })
}

async function openPythons(
  { config, clock }: HostingOptions,
  host: Host,
  onChange: () => void
): Promise<Pythons | undefined> {
  if (host.environment === undefined) return undefined
  const { installsPythons, Pythons } = await import('./pythons.ts')
  return await Pythons.open({
    own: host.environment,
    installs: installsPythons(config),
    condaMirror: config.condaMirror,
    openEnvironments: async (environment) => await openEnvironments(config, { ...host, environment }, clock),
    onChange
  })
}

/** Opens the GPU monitoring. A machine without GPUs does not load its modules. */
async function openGpus(options: HostingOptions, host: Host): Promise<Gpus | undefined> {
  const { config, clock, self, leased, stateOf, events } = options
  const { resources } = host
  if (resources === undefined || resources.gpus.length + resources.devices.size === 0) return undefined
  const { Gpus } = await import('../../../lease/gpus/gpus.ts')
  const sandboxes = sandboxesOf(config, host)
  return new Gpus({
    config,
    clock,
    resources,
    jobs: { node: ownerName(self), leased },
    ...(sandboxes === undefined ? {} : { tests: { sandboxes, stateOf, events } })
  })
}

/**
 * Opens the store of unpacked image layers, even if the owner currently allows no images. Undefined if this host cannot
 * run them.
 */
async function openImageLayers(
  { dataDir, imageMib }: Config,
  host: Host,
  onChange: () => void
): Promise<LayerStore | undefined> {
  const { privileged } = host
  if (privileged === undefined || !canMount(host)) return undefined
  const { LayerStore } = await import('../../../lease/image/layer-store.ts')
  const store = new LayerStore({ dir: join(dataDir, 'image-layers'), maxBytes: imageMib * MIB, privileged, onChange })
  await store.open()
  return store
}

/** The options for the sandboxes of GPU tests and benchmarks. Undefined if this machine has no sandbox. */
function sandboxesOf({ dataDir }: Config, { privileged, environment }: Host): GpuSandboxes | undefined {
  return privileged && environment && { privileged, environment, dir: workFolder(dataDir) }
}

/** All units, if requesters can benchmark them: NVIDIA GPUs, or the CPU of a machine without GPUs. */
function measurableUnits({ resources }: Host): MeasuredUnit[] {
  const { units = [], devices = new Map<UnitId, GpuDevice>() } = resources ?? {}
  const measured = units.map(({ unit }): MeasuredUnit => {
    const device = devices.get(unit)
    return device === undefined ? { unit } : { unit, device }
  })
  const isSupported = ({ device }: MeasuredUnit): boolean => (device?.driver ?? 'nvidia') === 'nvidia'
  return measured.every(isSupported) ? measured : []
}
