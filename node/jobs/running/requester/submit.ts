/** Turns a submission into a job: packs its files, gives it an id, and keeps both on this disk until it is offered. */
import { hash, randomBytes } from 'node:crypto'
import { mkdtemp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { GRACE_MS, MAX_RETENTION_MS } from '../../../../protocol/limits.ts'
import { SwarmError } from '../../../../protocol/errors.ts'
import { jobIdOf } from '../../../../protocol/job-id.ts'
import type { AudienceRule, Demands, JobSpec } from '../../../../protocol/job-spec.ts'
import type { Dataset, PeerId } from '../../../../protocol/messages/messages.ts'
import { hasCeiling } from '../../../../protocol/payment/prices.ts'
import { given } from '../../../core/given.ts'
import { assemble } from '../../../files/archive/patch/patch-file.ts'
import type { PinnedImage } from '../../../files/images/images.ts'
import {
  fullName,
  jobImage,
  jobPackages,
  type OwnImages,
  type PinnedPackages
} from '../../../files/images/own-images.ts'
import { isDiskFull } from '../../../core/disk/disk-space.ts'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import { checkResultFolder } from '../../../core/disk/folder.ts'
import { jobVolumes } from '../../volumes/job-volumes.ts'
import { demandsOf, type PackedParts, packCandidates } from './demands.ts'
import { Feature, isDevSession, withDev, withFeature, withSlurm } from '../../../../protocol/fit/features.ts'
import { commandIn, rejectImageWithApt, rejectAlpineForGpuJob } from './image-demands.ts'
import type { JobSubmission, SubmittedImage, SubmittedJob, SubmittedPackages } from '../../job.ts'
import type { NodeParts } from '../parts.ts'
import { type Declarations, LOST_CONDA } from '../../../lease/environment/check/declarations.ts'
import { withPython } from '../../../lease/environment/conda/spec.ts'
import { Inside } from '../../../lease/sandbox/spec.ts'
import { decodeFields, encodeFields } from '../../../lease/work/private-fields.ts'
import { archiveOwner } from '../../../files/transfer/blobs.ts'
import type { JobRecord } from '../../../files/transfer/job-files.ts'
import { inputsOf } from './job-inputs.ts'
import { type Lineage, originOf } from './lineage.ts'
import { mentionsRay } from '../../ray-hints.ts'
import { packSource, type SourceOptions } from './source.ts'
import { withRequirementsText } from '../../snapshot.ts'
import { syncProblem, withSync } from '../../fields/sync.ts'
import { pendingUpload } from '../result-uploads.ts'
import { isolationOf } from '../../fields/isolation.ts'
import { refuseHiddenTargets } from '../../../core/notify/confined.ts'
import { isConfined } from '../../../machine/privileged/monitor/confined.ts'

/** A job that is on this disk and not yet offered. */
export interface PackedJob extends SubmittedJob {
  trace: string
  spec: JobSpec
}

/** The parts of the node that keep a packed job. `self` is the requester. */
export interface SubmitOptions
  extends SourceOptions,
    Pick<NodeParts, 'self' | 'blobs' | 'files' | 'clock' | 'ownSets'> {
  /** Default: a new one. */
  id?: Pick<PackedJob, 'job' | 'trace'>
  lineage: Lineage
  ownImages: Pick<OwnImages, 'resolve' | 'resolvePackages'>
  secret?: Uint8Array
  /** Returns the rules that restrict the job's providers. Throws if no provider meets those rules. */
  rulesOf: (job: Pick<JobSubmission, 'only' | 'datasets' | 'origin'>) => AudienceRule[]
}

/**
 * Packs a submission, hashes new datasets, and pins its image. A failure leaves nothing behind.
 * @param signal aborts the lookups
 * @throws NodeError (source, output, diskFull), ArchiveError, LayerError (requirements), DataError, ImageError
 */
export async function packJob(
  submission: JobSubmission,
  options: SubmitOptions,
  signal?: AbortSignal
): Promise<PackedJob> {
  refuseHiddenTargets(submission.notify)
  const problem = syncProblem(submission)
  if (problem !== undefined) throw new NodeError(NodeErrorCode.syncRefused, problem.join(': '))
  try {
    return await packAndKeep(withStrict({ ...submission, needs: withSync(submission.needs) }), options, signal)
  } catch (cause) {
    if (cause instanceof SwarmError || !isDiskFull(cause)) throw cause
    throw new NodeError(
      NodeErrorCode.diskFull,
      `the disk is full, so the job cannot be stored in '${options.blobs.dir}': free some space there, or keep Swarm's data elsewhere with --data-dir`,
      { cause }
    )
  }
}

async function packAndKeep(
  described: JobSubmission,
  options: SubmitOptions,
  signal: AbortSignal | undefined
): Promise<PackedJob> {
  const { self, secret, blobs, files, clock, ownSets, ownImages, rulesOf, library, lineage, uploader } = options
  // A grant would create the directory.
  if (!(described.dryRun && isConfined())) await checkResultFolder(described.output)
  rejectImageWithApt(described)
  const asked = described.image === undefined ? await withRequirementsText(described) : described
  const { job, trace } = options.id ?? newJob(self)
  const into = await mkdtemp(join(blobs.dir, '.packing-'))
  // Packed at once: hashing a dataset or building an image can take minutes, in which the user goes on editing.
  const abandoned = new AbortController()
  const isCached = asked.needs.forget !== true
  const packing = packSource(asked, into, options, { signal: abandoned.signal, mayPatch: isCached })
  const isPackingOver = Promise.allSettled([packing])
  try {
    const image = asked.image === undefined ? undefined : await ownImages.resolve(asked.image, signal)
    if (image !== undefined && asked.needs.gpus !== undefined) rejectAlpineForGpuJob(image)
    const packages = asked.apt === undefined ? undefined : await ownImages.resolvePackages(asked.apt, signal)
    const submission =
      image === undefined ? await withRayOnDemand(asked) : { ...asked, command: commandIn(image, asked.command) }
    const data = await ownSets.resolve(submission.data ?? [], submission.command, signal)
    const { file, blob, count, parts, groupList: list, ...notes } = await packing
    const system = systemOf(image, packages)
    const checkedFor = Object.fromEntries(library.names().map(({ name, addedAt }) => [name, addedAt]))
    const origin = { ...(await originOf(submission, data)), checkedWith: library.version, checkedFor }
    const found = await lineage.datasetsOf({ origin, data, image: system, datasets: submission.datasets }, async () => {
      if (parts !== undefined) await assemble({ base: parts.base.file, patch: parts.patch.file }, blob, file)
      return file
    })
    const datasets = found.length === 0 ? undefined : found
    const only = rulesOf({ only: submission.only, datasets, origin })
    const volumes = jobVolumes({ ...submission, datasets }, data)
    const candidates = await packCandidates(
      image === undefined ? submission : { needs: submission.needs },
      into,
      secret
    )
    for (const each of parts === undefined ? [{ ...blob, file }] : [parts.base, parts.patch])
      await blobs.adopt(each.file, each, archiveOwner(job), clock.wallMs())
    // An archive differs little from its base, which is also what providers have cached.
    const archiveSketch = isCached ? await uploader.sketch(parts?.base ?? blob) : undefined
    const groupList = list && uploader.offerPatch(blob, list)
    // Two candidate environments can share their packages.
    const packed = new Set(candidates.flatMap((candidate) => candidate.packed ?? []))
    for (const each of packed) await blobs.adopt(each.file, each.blob, archiveOwner(job), clock.wallMs())
    const { output, env, recipe, notify } = submission
    const upload = submission.uploadTo && pendingUpload(submission.uploadTo)
    const more = {
      variables: Object.keys(env),
      ...inputsOf(job, submission, candidates, secret),
      ...keepOf(submission),
      ...given({ recipe, datasets, upload, image: system })
    }
    const marks = submission.marksStderr === true ? { hasLogMarks: true as const } : {}
    const variables = variablesOf(submission)
    const record = {
      job,
      output,
      archive: blob,
      ...(parts && { archiveParts: { base: parts.base.sha256, patch: parts.patch.sha256 } }),
      files: count,
      data,
      origin,
      ...more,
      ...marks,
      ...(decodeFields(variables).project ? { installsProject: true as const } : {}),
      ...(submission.packages?.lostConda === true ? { lostConda: true as const } : {}),
      ...(submission.declared === undefined ? {} : { isDeclared: true as const }),
      ...given({ packageChanges: submission.packages?.changes }),
      logAttempt: 0,
      unpacked: []
    }
    await lineage.track(record)
    await files.create(record, variables, notify)
    return {
      job,
      trace,
      archive: { ...blob, files: count, ...notes },
      ...(only.length === 0 ? {} : { restrictedBy: only.map(({ label }) => label) }),
      spec: restricted(
        {
          ...specOf(submission, { archive: blob, archiveSketch, groupList, data, image, packages, candidates }, self),
          ...volumes
        },
        only
      ),
      ...given({ image: image && submittedImage(image), apt: packages && submittedPackages(packages) })
    }
  } finally {
    abandoned.abort()
    await isPackingOver
    await rm(into, { recursive: true, force: true })
  }
}

/** The job's container image, or else its Debian packages. */
function systemOf(image: PackedParts['image'], packages: PackedParts['packages']): JobRecord['image'] {
  return image === undefined ? packages && jobPackages(packages) : jobImage(image)
}

/** Whether the result stays with its provider, and for how long. */
function keepOf({ result = 'here', times }: JobSubmission): Pick<JobRecord, 'keep'> {
  if (result === 'here') return {}
  return { keep: { ms: times?.retentionMs ?? MAX_RETENTION_MS, comesToo: result === 'both' } }
}

/** The user's environment variables, plus those that Swarm derives from the submission. */
function variablesOf(submission: JobSubmission): Record<string, string> {
  const {
    env,
    modulesIn = [],
    project,
    image,
    note,
    marksStderr,
    packages,
    needs,
    setup,
    setupInputs = []
  } = submission
  const modules = [env['PYTHONPATH'], ...modulesIn.map((folder) => `${Inside.work}/${folder}`)].filter(Boolean)
  return {
    ...given({ SWARM_NOTE: note, TORCH_ELASTIC_SHUTDOWN_TIMEOUT: torchrunTimeout(submission) }),
    ...env,
    ...encodeFields({
      setup: setup === undefined ? undefined : { script: setup, inputs: [setupInputs].flat() },
      conda: packages?.conda && withPython(packages.conda, needs.python),
      project: project === undefined || image !== undefined ? undefined : { version: project.version ?? '' },
      declared: image === undefined ? declarationsOf(submission) : undefined,
      marksStderr
    }),
    ...(modulesIn.length === 0 ? {} : { PYTHONPATH: modules.join(':') })
  }
}

/** Adds what is known to differ. Undefined if providers have nothing to compare. */
function declarationsOf({ declared, packages, project }: JobSubmission): Declarations | undefined {
  const { lostConda, changes = [], conda } = packages ?? {}
  const known = [...(lostConda === true ? [LOST_CONDA] : []), ...changes, ...(declared?.known ?? [])]
  return (declared ?? conda ?? project ?? known[0]) === undefined ? undefined : { ...declared, known }
}

/** A strict job needs providers that check its packages, and never goes on without them. */
function withStrict(submission: JobSubmission): JobSubmission {
  const { strict, needs, packages } = submission
  if (strict !== true) return submission
  return {
    ...submission,
    needs: withFeature(needs, Feature.strict),
    packages: packages && { ...packages, isOptional: false }
  }
}

/** Lets providers start Ray on demand, unless the job names a version of it, or seems to use it. */
async function withRayOnDemand(submission: JobSubmission): Promise<JobSubmission> {
  const { needs } = submission
  if (needs.ray !== '' || (await mentionsRay(submission))) return submission
  return { ...submission, needs: { ...needs, rayOnDemand: true } }
}

/** In seconds. By default torchrun kills its workers 30 s after SIGTERM, whatever the grace period. */
function torchrunTimeout({ times }: JobSubmission): string | undefined {
  const graceMs = times?.graceMs ?? GRACE_MS
  return graceMs > GRACE_MS ? String(Math.ceil(graceMs / 1000)) : undefined
}

/** A trace of 128 random bits, and the job id that follows from it. */
export function newJob(self: PeerId): Pick<PackedJob, 'job' | 'trace'> {
  const trace = randomBytes(16).toString('hex')
  return { job: jobIdOf((data) => hash('sha256', data, 'buffer'), self, trace), trace }
}

function specOf(submission: JobSubmission, packed: PackedParts, self: PeerId): JobSpec {
  const { archive, groupList, data, image, packages } = packed
  const { name, command, waitMs, dryRun, confirm, times = {}, maxRestarts, replaceSlow, prefer, doneBy } = submission
  const { split, earlierStages, trustsMembers } = submission
  const needs = { ...submission.needs, isolation: isolationOf(submission) }
  const [first, ...otherwise] = demandsOf(
    { ...submission, needs: withDev(withSlurm(needs, command), command) },
    packed,
    self
  )
  const system = systemOf(image, packages)
  return {
    name,
    ...first,
    command,
    archive,
    data: data.map(asDataset),
    waitMs,
    times,
    dryRun: dryRun === true,
    confirm: confirm === true,
    ...(otherwise.length === 0 ? {} : { otherwise }),
    outlastsSilence: outlastsSilence(submission),
    prices: submission.prices ?? [],
    hasCeiling: submission.prices !== undefined && hasCeiling(submission),
    ...given({ split, earlierStages, trustsMembers, groupList }),
    ...given({ maxCostMicro: submission.maxCostMicro, isRetried: submission.origin?.isRetried }),
    ...given({ image: system && asDataset(system), prefer, doneBy, maxRestarts, replaceSlow: replaceSlow || undefined })
  }
}

/** Restartable jobs, replicas and trials move to another provider, and a dev session is of no use without its user. */
function outlastsSilence({ needs, origin, command }: JobSubmission): boolean {
  return !needs.minNodes && origin?.isReplica !== true && origin?.study === undefined && !isDevSession(command)
}

/**
 * Adds the audience rules to a spec. A multi-node job then also requires `relayCommit`, which hides its content from
 * relays, because its tunnels may pass through a relay that the rules exclude.
 */
function restricted(spec: JobSpec, only: AudienceRule[]): JobSpec {
  if (only.length === 0) return spec
  if (spec.needs.nodes === 1) return { ...spec, only }
  const hidden = <D extends Demands>(demands: D): D => ({ ...demands, needs: { ...demands.needs, relayCommit: true } })
  return { ...hidden(spec), only, ...given({ otherwise: spec.otherwise?.map(hidden) }) }
}

function submittedPackages({ list }: PinnedPackages): SubmittedPackages {
  return { name: list.name, count: list.files.length, sizeBytes: list.sizeBytes }
}

function submittedImage(image: PinnedImage): SubmittedImage {
  const { list, isPrivate } = image
  return { name: fullName(image), sizeBytes: list.sizeBytes, ...given({ isPrivate: isPrivate || undefined }) }
}

/** Keeps only the fields that providers may see. */
function asDataset({ name, manifest, sizeBytes, keptBy }: Dataset): Dataset {
  return { name, manifest, sizeBytes, ...given({ keptBy }) }
}
