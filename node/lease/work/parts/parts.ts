/** The parts that do the work of one lease, and how they are connected. `LeaseWork` says when each does what. */
import { SAVING_NOTE } from '../../../files/transfer/log-notes.ts'
import { join } from 'node:path'
import { isGpu } from '../../../../protocol/fit/units.ts'
import type { Effect } from '../../../../protocol/machine.ts'
import { OLD_RESULT_BYTES } from '../../../../protocol/messages/gang.ts'
import { EndCause, type PeerId } from '../../../../protocol/messages/messages.ts'
import type { JobName } from '../../../machine/privileged/names.ts'
import type { RayNode } from '../../runtime/lease.ts'
import type { LocalLease } from '../../../files/transfer/local.ts'
import { PairFeed } from '../../../files/transfer/pair-feed.ts'
import { PackageIndex } from '../../environment/package-index/route.ts'
import { LeaseAttachments } from './attachments.ts'
import { LeaseConda } from './conda/step.ts'
import { LeaseGpus } from './gpus.ts'
import { dataCause, LeaseData } from './data.ts'
import { LeaseJobApi } from './job-api.ts'
import { LeaseEgress } from './egress.ts'
import { LeaseEnvironment } from './environment.ts'
import { LeaseFiles } from './files.ts'
import { addHub } from './hub.ts'
import { LeaseImage } from './image.ts'
import { LeaseMpi } from '../../mpi/launch.ts'
import { LeaseNetwork } from './network.ts'
import { LeasePorts } from './ports.ts'
import { LeasePreparation } from './preparation.ts'
import { LeaseProgram } from './program.ts'
import { projectStep } from './project.ts'
import { leasePython, type OtherPython } from './python.ts'
import { LeaseRay } from './ray.ts'
import { LeaseReports } from './reports.ts'
import { LeaseResults } from './results.ts'
import { LeaseSaving } from './saving.ts'
import { LeaseSetup } from './setup.ts'
import { LeaseSourceBuilds } from '../../runtime/source-builds.ts'
import { LeaseUsage } from './usage.ts'
import type { LeaseInfo, WorkOptions } from './options.ts'

/** What the work of one lease is given. */
export interface LeaseWorkOptions extends Omit<WorkOptions, 'ray' | 'leaseInfo'> {
  ray: RayNode
  info: () => LeaseInfo | undefined
  effect: Extract<Effect, { type: 'prepareWork' }>
  name: JobName
}

/** Others may ask for some of them. */
export interface LeaseParts extends LocalLease {
  reports: LeaseReports
  files: LeaseFiles
  network: LeaseNetwork
  ray: LeaseRay
  egress: LeaseEgress
  program: LeaseProgram
  preparation: LeasePreparation
  attachments: LeaseAttachments
  mpi: LeaseMpi
  ports: LeasePorts
  cards: LeaseGpus
  /** Installs the job's Python if necessary. Undefined if it is the provider's own. */
  python: () => Promise<OtherPython | undefined>
  environment: LeaseEnvironment
  sources: LeaseSourceBuilds
  image: LeaseImage
  door: LeaseJobApi
  /** Absent on a node that cannot fetch data sets. */
  data?: LeaseData | undefined
  results: LeaseResults
  saving: LeaseSaving
  setup: LeaseSetup
  usage: LeaseUsage
}

/** What `LeaseWork` tells its parts. */
export interface LeaseSignals {
  /** Aborted when the lease begins to stop. */
  signal: AbortSignal
  /** Aborted when stopped programs get no more time to save their work. */
  over: AbortSignal
  /** Aborted when no program of the lease runs any more. */
  ended: AbortSignal
  /** Resolves once the sandbox exists. */
  sandbox: () => Promise<void>
  /** Resolves once the working directory is in the sandbox. Programs that started before do not see it. */
  work: () => Promise<void>
  /** Whether the program may start before Ray is up. */
  isAheadOfRay: () => boolean
  /** Variables for every process of the job, by which its output can be assigned to this run. */
  identity: { SWARM_JOB: string; SWARM_TRACE: string }
}

/** What all parts can know and tell. */
export interface LeaseContext
  extends LeaseSignals,
    Pick<LeaseWorkOptions, 'self' | 'name' | 'info' | 'clock' | 'effect'>,
    Pick<LeaseWorkOptions['effect'], 'lease' | 'epoch' | 'job' | 'attempt' | 'requester'>,
    Pick<LeaseReports, 'emit' | 'timeStep'> {
  /** The lease's own folder on this host. */
  folder: string
  /** Called every few seconds while something is prepared, so that the attempt waits. @param line for people */
  onPreparing: (line: string) => void
}

export function connectLeaseParts(options: LeaseWorkOptions, signals: LeaseSignals): LeaseParts {
  const { effect, dir, name, self, images, bulk } = options
  const { lease, epoch, job, attempt, requester } = effect
  const reports = new LeaseReports({ ...options, signal: signals.signal })
  const { emit, timeStep } = reports
  const context = {
    ...{ ...options, ...signals, lease, epoch, job, attempt, requester, emit, timeStep, folder: join(dir, name) },
    onPreparing: (line: string) => reports.send({ type: 'preparing', line })
  }
  const files = new LeaseFiles(context)
  const paths = new PairFeed()
  const network = new LeaseNetwork({
    ...context,
    onUp: (peer: PeerId) => reports.send({ type: 'tunnelUp', peer }),
    onApart: (peer: PeerId, reason: string) => reports.send({ type: 'tunnelFailed', peer, reason }),
    onPairs: (pairs) => paths.tell(pairs),
    onFailed: (error) => reports.fail(EndCause.preparing, error)
  })
  const saving = new LeaseSaving({
    ...context,
    workdir: () => image.workdir,
    maxBytes: options.saved?.maxBytes ?? 0,
    onRestored: (text) => files.notes.push(`swarm: ${text}`),
    onProblem: (text) => program.say(`${SAVING_NOTE}${text}`)
  })
  const image: LeaseImage = new LeaseImage({
    ...context,
    layers: images?.layers,
    fetch: (wanted) => data?.beginImage(wanted),
    workDir: files.workDir,
    dataReady: async () => await data?.ready(context.onPreparing),
    onNote: (line) => files.notes.push(line),
    gpuCount: effect.units.filter(isGpu).length
  })
  const attachments: LeaseAttachments = new LeaseAttachments({
    ...context,
    async variables() {
      setup.wasEntered = true
      return mpi.withVariables(await program.surroundings())
    }
  })
  const mpi = new LeaseMpi({
    ...context,
    network,
    openShell: async () => await attachments.open('shell', signals.ended)
  })
  const program = new LeaseProgram({
    ...{ ...context, image, files, network, mpi },
    onLastLines: (peer, lastLines) => reports.send({ type: 'rankSaid', peer, lastLines })
  })
  const preparation = new LeasePreparation({ ...context, program, files })
  preparation.add('project', projectStep(preparation))
  const door = new LeaseJobApi({ ...context, report: (report) => reports.send(report) })
  door.own.add(
    new PackageIndex({
      // The names that a program asks for would leave a job that has no egress.
      access: () =>
        options.info()?.isRunning === true && !setup.isPending
          ? undefined
          : options.layers?.indexAccess(options.info()?.indexes),
      signal: signals.ended,
      onError: (reason) => emit('door:failed', { path: '/pypi', reason })
    })
  )
  preparation.add('conda', new LeaseConda({ ...context, preparation, program, door, network }))
  // The program and the other members get data sets through the door.
  const data =
    bulk && new LeaseData({ ...context, bulk, onFailed: (error: Error) => reports.fail(dataCause(error), error) })
  if (data !== undefined) {
    door.own.add(data.route)
    door.mesh.add(data.meshRoute)
  }
  const sources = new LeaseSourceBuilds(preparation, signals.signal)
  addHub(context, { door, data, network, program, reports })
  let installing: Promise<OtherPython | undefined> | undefined
  const python = (): Promise<OtherPython | undefined> => (installing ??= leasePython(context))
  const lock = async (): Promise<string> => await parts.environment.lock
  const setup = new LeaseSetup({ ...context, program, network, door, files, saving, reports, lock })
  const parts: LeaseParts = {
    setup,
    ...{ reports, files, network, paths, program, image, door, saving, data, python, preparation },
    ray: new LeaseRay({ ...context, network, onEvicted: (error) => reports.fail(EndCause.outOfMemory, error) }),
    egress: new LeaseEgress({ ...context, wanted: effect.egress === 'internet' }),
    attachments,
    mpi,
    ports: new LeasePorts({
      ...context,
      meshAddress: () => network.members.find(({ peer }) => peer === self)?.address
    }),
    cards: new LeaseGpus({ ...context, onBroken: (reason) => reports.cardFailed(reason) }),
    sources,
    environment: new LeaseEnvironment({
      ...context,
      sources,
      layers: options.layers,
      python,
      onNote: (line) => files.notes.push(line)
    }),
    results: new LeaseResults({
      ...{ ...context, files, reports },
      workdir: () => image.workdir,
      maxOutputBytes: () => Math.min(options.maxOutputBytes(), options.info()?.resultBytes || OLD_RESULT_BYTES)
    }),
    usage: new LeaseUsage({
      ...context,
      data: () => data?.progress() ?? [],
      onEnd: (taken) => emit('lease:used', { ...taken })
    })
  }
  return parts
}
