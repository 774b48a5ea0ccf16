/**
 * Creates the parts of one lease, and connects them. Routes on `jobApi.own` serve the job's processes on this member,
 * and those on `jobApi.mesh` serve the other members.
 */
import { SAVING_NOTE } from '../../files/transfer/log-notes.ts'
import { join } from 'node:path'
import { isGpu } from '../../../protocol/fit/units.ts'
import { EndCause, type PeerId } from '../../../protocol/messages/messages.ts'
import { StepTimesCollector } from '../../files/job-api/step-times.ts'
import { PairFeed } from '../../files/transfer/pair-feed.ts'
import { LeaseBandwidth } from '../bandwidth/bandwidth.ts'
import { PROBE_ROUTE } from '../bandwidth/probe.ts'
import { PackageIndex } from '../environment/package-index/route.ts'
import { LeaseAttachments } from './parts/attachments.ts'
import type { LeaseSignals } from './parts/context.ts'
import { LeaseCheck } from './parts/preparation/check.ts'
import { aliasesStep } from './parts/preparation/aliases.ts'
import { LeaseConda } from './parts/preparation/conda.ts'
import { LeaseGpus } from './parts/gpus.ts'
import { endCauseOfDataError, LeaseData } from './parts/data.ts'
import { LeaseJobApi } from './parts/job-api.ts'
import { LeaseEgress } from './parts/egress.ts'
import { LeaseEnvironment } from './parts/environment.ts'
import { LeaseFiles } from './parts/files.ts'
import { addHub } from './parts/hub.ts'
import { LeaseLocalPaths } from './parts/preparation/local-paths.ts'
import { LeaseVolumes } from './parts/preparation/volumes.ts'
import { LeaseImage } from './parts/image.ts'
import { LeaseMpi } from '../mpi/launch.ts'
import { LeaseNetwork } from './parts/network.ts'
import { LeasePorts } from './parts/ports.ts'
import { BuildCache } from './parts/preparation/build-cache.ts'
import { LeasePreparation } from './parts/preparation/preparation.ts'
import { LeaseProgram } from './parts/program.ts'
import { installsInProgram } from '../sandbox/index-variables.ts'
import { LeaseProject } from './parts/preparation/project.ts'
import { leasePython, type OtherPython } from './parts/python.ts'
import { LeaseRay } from './parts/ray.ts'
import { RayDemand } from './ray-demand.ts'
import { HOLD_END_MS, LeaseReports } from './parts/reports.ts'
import { LeaseResults } from './parts/results.ts'
import type { ResultFolders } from '../runtime/pack-output.ts'
import { LeaseSaving } from './parts/saving.ts'
import { LeaseSetup } from './parts/preparation/setup.ts'
import { LeaseSourceBuilds } from '../runtime/source-builds.ts'
import { hasAbility } from '../../machine/privileged/abilities.ts'
import { limitsOfUnits } from '../sandbox/limits.ts'
import { writePackingRecord } from './interrupted.ts'
import { sandboxRootOf } from '../sandbox/spec.ts'
import { LeaseScaling } from '../scaling/scaling.ts'
import { LeaseShared } from '../shared/shared.ts'
import { LeaseUsage } from './parts/usage.ts'
import type { LeaseParts, LeaseWorkOptions } from './parts/parts.ts'
import { breakpointRoute } from './breakpoint-route.ts'
import { GroupWatch } from './group-watch.ts'
import { syncRoute } from '../../files/job-api/sync.ts'

/** `LeaseParts` plus the preparation steps, which depend on the other parts. */
export interface ConnectedParts extends LeaseParts {
  preparation: LeasePreparation
  setup: LeaseSetup
  localPaths: LeaseLocalPaths
  volumes: LeaseVolumes
  shared: LeaseShared
  project: LeaseProject
  check: LeaseCheck
  rayDemand: RayDemand
  scaling: LeaseScaling
  group: GroupWatch
  /** Lets the node's next start pack the job's files, if this process dies. */
  recordPacking: () => void
}

export function connectLeaseParts(options: LeaseWorkOptions, signals: LeaseSignals): ConnectedParts {
  const { effect, dir, name, self, images, bulk } = options
  const { lease, epoch, job, attempt, requester } = effect
  const reports = new LeaseReports({ ...options, signal: signals.signal, holdEndMs: HOLD_END_MS })
  const { emit, timeStep } = reports
  const context = {
    ...options,
    ...signals,
    lease,
    epoch,
    job,
    attempt,
    requester,
    emit,
    timeStep,
    folder: join(dir, name),
    root: sandboxRootOf(options),
    canMountPaths: hasAbility(options.privileged, 'mounts') && options.cannotAttach !== true,
    onPreparing: (line: string) => reports.send({ type: 'preparing', line })
  }
  const files = new LeaseFiles(context)
  // Publishes the state of the network paths between pairs of members.
  const paths = new PairFeed()
  const publishPaths = (): void => paths.publish(bandwidth.pairs())
  const network = new LeaseNetwork({
    ...context,
    mayGrow: () => options.info()?.addsWorkers === true,
    onUp: (peer: PeerId) => reports.send({ type: 'tunnelUp', peer }),
    onApart: (peer: PeerId, reason: string) => reports.send({ type: 'tunnelFailed', peer, reason }),
    onReopened: (peer: PeerId) => reports.send({ type: 'tunnelOpen', peer }),
    onPairs: publishPaths,
    onFailed: (error) => reports.fail(EndCause.preparing, error)
  })
  const resultFolders = (): ResultFolders => ({
    ...(localPaths.mounted && { work: localPaths.workPath }),
    workdir: image.workdir,
    home: program.home ?? image.home,
    ...(localPaths.mounted && { projectPath: localPaths.mounted.project }),
    ...(localPaths.isInPlace && { returnsOutside: true }),
    leavesRayResults: program.leavesRayResults,
    ...(program.subdir !== '' && { subdir: program.subdir }),
    ...(shared.dirs.length > 0 && { shared: shared.dirs })
  })
  const image: LeaseImage = new LeaseImage({
    ...context,
    layers: images?.layers,
    fetch: (dataset) => data?.beginImage(dataset),
    workDir: files.workDir,
    dataReady: async () => await data?.ready(context.onPreparing),
    localMounts: async () => (await program.fields()).localMounts,
    onNote: (line) => files.notes.push(line),
    gpuCount: effect.units.filter(isGpu).length
  })
  const attachments: LeaseAttachments = new LeaseAttachments({
    ...context,
    async variables() {
      setup.wasEntered = true
      return { ...mpi.withVariables(await program.surroundings()), waitsForRay: context.isAheadOfRay() }
    }
  })
  const group: GroupWatch = new GroupWatch({
    ...context,
    network,
    env: async () => await program.fetchEnv(),
    activity: async () => await options.privileged.activity(name)
  })
  const mpi = new LeaseMpi({
    ...context,
    network,
    onLaunch: (launcher) => group.launchedBy(launcher, signals.ended),
    openShell: async () => await attachments.open('shell', signals.ended)
  })
  const program: LeaseProgram = new LeaseProgram({
    ...context,
    image,
    files,
    network,
    mpi,
    awaitsInput: async () => await options.privileged.awaitsInput(name),
    onExit: async () => await volumes.reportEvicted(),
    onLastLines: (peer, lastLines) => reports.send({ type: 'rankSaid', peer, lastLines })
  })
  const localPaths: LeaseLocalPaths = new LeaseLocalPaths({
    ...context,
    program,
    image,
    files,
    dataFolder: () => data?.folder
  })
  const volumes: LeaseVolumes = new LeaseVolumes({ ...context, program, files })
  const preparation = new LeasePreparation({ ...context, program, files })
  const meter = options.hostPolicy?.meterFor({ job, attempt, requester })
  const jobApi = new LeaseJobApi({ ...context, meter, report: (report) => reports.send(report) })
  const saving = new LeaseSaving({
    ...context,
    jobApi,
    network,
    resultFolders,
    maxBytes: options.saved?.maxBytes ?? 0,
    onCheckpoint: (checkpointAttempt) => reports.send({ type: 'checkpointed', checkpointAttempt }),
    onRestored: (text) => files.notes.push(`swarm: ${text}`),
    onProblem: (text) => program.say(`${SAVING_NOTE}${text}`)
  })
  const mayAttach = (): boolean => options.info()?.refusesAttach !== true
  jobApi.own.add(breakpointRoute(context.job, mayAttach, async (line) => program.log && (await program.say(line))))
  jobApi.own.add(program.watchdog.route)
  jobApi.own.add(group.route)
  jobApi.own.add(syncRoute((reported) => reports.send({ type: 'syncReported', reported })))
  jobApi.own.add(
    new PackageIndex({
      // The package index closes once the program runs: package names in requests could leak data from a job without
      // egress. A task file has no other place to install packages.
      access: () =>
        options.info()?.isRunning === true && !setup.isPending && !installsInProgram(options.info())
          ? undefined
          : options.layers?.indexAccess(parts.environment.indexes),
      isStranger: () => options.info()?.isStranger !== false,
      signal: signals.ended,
      onError: (reason) => emit('door:failed', { path: '/pypi', reason })
    })
  )
  const buildCache = new BuildCache({ ...context, program })
  const lock = async (): Promise<string> => await parts.environment.lock
  const project = new LeaseProject({
    ...context,
    preparation,
    jobApi,
    network,
    cache: buildCache,
    surroundings: async () => ({ lock: await lock(), localPaths: localPaths.mounted })
  })
  const check = new LeaseCheck({ ...context, preparation, project, program, jobApi, network })
  preparation.add('conda', new LeaseConda({ ...context, preparation, check, program, jobApi, network }))
  preparation.add('project', project)
  preparation.add('aliases', aliasesStep(preparation, context.root))
  // The program and the other members get datasets through the job API.
  const data =
    bulk &&
    new LeaseData({ ...context, bulk, onFailed: (error: Error) => reports.fail(endCauseOfDataError(error), error) })
  if (data !== undefined) {
    jobApi.own.add(data.route)
    jobApi.mesh.add(data.meshRoute)
  }
  jobApi.mesh.add(PROBE_ROUTE)
  const bandwidth = new LeaseBandwidth({
    ...context,
    network,
    agent: jobApi.agent,
    isRunning: () => options.info()?.isRunning === true,
    onMeasured: publishPaths
  })
  const stepTimes = new StepTimesCollector(
    jobApi.agent,
    () => network.members.filter(({ peer }) => peer !== self).map(({ address }) => address),
    () => network.streamed?.sentBytes
  )
  jobApi.own.add(stepTimes.route)
  jobApi.mesh.add(stepTimes.meshRoute)
  const projectPlace = async () => ({
    workDir: context.root + (await localPaths.plannedWorkPath()),
    subdir: (await program.fields()).subdir
  })
  const sources = new LeaseSourceBuilds(preparation, buildCache, signals.signal, context.root, projectPlace)
  const hub = addHub(context, { jobApi, data, network, program, reports })
  let installing: Promise<OtherPython | undefined> | undefined
  const python = (): Promise<OtherPython | undefined> => (installing ??= leasePython(context))
  const shared: LeaseShared = new LeaseShared({
    ...context,
    localPaths,
    program,
    image,
    network,
    jobApi,
    files,
    reports
  })
  const setup = new LeaseSetup({
    ...context,
    program,
    network,
    jobApi,
    files,
    saving,
    reports,
    lock,
    localPaths,
    volumes,
    shared,
    check
  })
  const rayDemand = new RayDemand({
    ...context,
    network,
    agent: jobApi.agent,
    startHere: async () => await parts.ray.demand(),
    onFailed: (error) => reports.fail(EndCause.runtimeFailed, error)
  })
  const maxOutputBytes = (): number => Math.min(options.maxOutputBytes(), options.info()?.resultBytes || Infinity)
  const scaling = new LeaseScaling({
    ...context,
    network,
    jobApi,
    program,
    resultFolders,
    maxOutputBytes,
    onWanted: (nodes) => reports.send({ type: 'nodesWanted', nodes }),
    onDrained(peer) {
      saving.barrier?.remove(peer, true)
      reports.send({ type: 'memberDrained', peer, index: network.indexOf(peer) })
    }
  })
  const recordPacking = (): void => {
    if (signals.signal.aborted) return
    const record = { level: options.privileged.level, limits: limitsOfUnits(effect), folders: resultFolders() }
    try {
      writePackingRecord(context.folder, { ...record, localMounts: localPaths.mounted })
    } catch (error) {
      emit('disk:unwritten', { reason: (error as Error).message })
    }
  }
  const parts: ConnectedParts = {
    recordPacking,
    scaling,
    rayDemand,
    setup,
    localPaths,
    volumes,
    shared,
    project,
    check,
    reports,
    files,
    network,
    paths,
    program,
    image,
    jobApi,
    saving,
    data,
    python,
    preparation,
    ray: new LeaseRay({
      ...context,
      network,
      onEvicted: (error) => reports.fail(EndCause.outOfMemory, error),
      startCluster: async () => await rayDemand.startCluster()
    }),
    egress: new LeaseEgress({ ...context, wanted: effect.egress === 'internet' && options.sharesNetwork !== true }),
    attachments,
    bandwidth,
    mpi,
    group,
    ports: new LeasePorts({
      ...context,
      meshAddress: () => network.members.find(({ peer }) => peer === self)?.address
    }),
    gpus: new LeaseGpus({ ...context, onBroken: (reason) => reports.gpuFailed(reason) }),
    sources,
    environment: new LeaseEnvironment({
      ...context,
      sources,
      buildCache,
      layers: options.layers,
      python,
      emitWithoutJob: (event, fields) => options.emit({ event, ...fields }),
      onNote: (line) => files.notes.push(line)
    }),
    results: new LeaseResults({
      ...context,
      files,
      reports,
      resultFolders,
      maxOutputBytes
    }),
    usage: new LeaseUsage({
      ...context,
      data: () => data?.blockingDownloads() ?? [],
      isPreparing: () => !program.hasStarted || hub?.isDownloading === true,
      streamed: () => network.streamed,
      stepTimes: () => stepTimes.slowest(),
      onEnd: (totals) => emit('lease:used', { ...totals })
    })
  }
  return parts
}
