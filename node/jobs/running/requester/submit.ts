/** Turns a submission into a job: packs its files, assigns an ID, and stores the job on disk until it is offered. */
import { hash, randomBytes } from 'node:crypto'
import { mkdtemp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { GRACE_MS, MAX_RETENTION_MS } from '../../../../protocol/limits.ts'
import { SwarmError } from '../../../../protocol/errors.ts'
import { jobIdOf } from '../../../../protocol/job-id.ts'
import type { AudienceRule, JobSpec } from '../../../../protocol/job-spec.ts'
import type { Dataset, PeerId } from '../../../../protocol/messages/messages.ts'
import { survivesLosses } from '../../../../protocol/messages/roster.ts'
import { hasCeiling } from '../../../../protocol/payment/prices.ts'
import { omitUndefined } from '../../../core/given.ts'
import { KEPT_MEMBERS } from '../../../core/text/only.ts'
import type { Finding } from '../../../files/archive/secret-search.ts'
import type { JobOrigin } from '../../../files/data/dataset-use.ts'
import type { JobData } from '../../../files/data/own-sets.ts'
import { SecretError } from '../../../files/secrets/judge.ts'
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
import { alternativesOf, demandsOf, type PackedParts, packCandidates, packPypiCandidates } from './demands.ts'
import { Feature, isDevSession, withDev, withFeature, withSlurm } from '../../../../protocol/fit/features.ts'
import { commandIn, rejectImageWithApt, rejectAlpineForGpuJob } from './image-demands.ts'
import type { JobSubmission, SubmittedImage, SubmittedJob, SubmittedPackages } from '../../job.ts'
import { restrictionField, settingToKeep } from '../../people/audience-rules.ts'
import type { SecretRules } from '../../secrets/guard.ts'
import type { NodeParts } from '../parts.ts'
import type { Declarations } from '../../../lease/environment/check/declarations.ts'
import { withPython } from '../../../lease/environment/conda/spec.ts'
import { SandboxPaths } from '../../../lease/sandbox/spec.ts'
import { zoneRuleOf } from '../../../lease/sandbox/time-zone.ts'
import { EVERYTHING, sharedDirs, sharedProblem } from '../../../lease/shared/spec.ts'
import { encodeFields } from '../../../lease/work/private-fields.ts'
import { archiveOwner } from '../../../files/transfer/blobs.ts'
import type { JobRecord } from '../../../files/transfer/job-files.ts'
import { inputsOf } from './job-inputs.ts'
import { type Lineage, originOf } from './lineage.ts'
import { localDirOf, mentions, mentionsRay, needsRayAtOnce } from '../../ray-hints.ts'
import { packSource, type SourceOptions } from './source.ts'
import { withRequirementsText } from '../../snapshot.ts'
import { syncProblem, withSync } from '../../fields/sync.ts'
import { pendingUpload } from '../result-uploads.ts'
import { isolationOf, pathVariablesOf } from '../../fields/isolation.ts'
import { refuseHiddenTargets } from '../../../core/notify/confined.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import { isConfined } from '../../../machine/privileged/monitor/confined.ts'
import { inPlaceProblem } from '../../fields/in-place.ts'
import { localMountsOf } from '../../fields/local-paths.ts'
import { rangeProblem, withRange } from '../../fields/range.ts'
import { totalProblem, withTotal } from '../../fields/total.ts'
import { mayBeMultiNode } from '../../fields/size.ts'
import { uploadRoot } from '../../../files/archive/upload-root.ts'

/** A job that is stored locally and not yet offered. */
export interface PackedJob extends SubmittedJob {
  trace: string
  spec: JobSpec
}

/** The node components that pack and store a job. `self` is the requester. */
export interface SubmitOptions
  extends SourceOptions,
    Pick<NodeParts, 'self' | 'blobs' | 'files' | 'clock' | 'ownSets' | 'people'> {
  /** Generated if omitted. */
  id?: Pick<PackedJob, 'job' | 'trace'>
  lineage: Lineage
  secrets: SecretRules
  ownImages: Pick<OwnImages, 'resolve' | 'resolvePackages'>
  /** The node's private key, used as the HMAC key for digests of the job's inputs. */
  secret?: Uint8Array
  /** Returns the rules that restrict the job's providers. Throws if no provider meets those rules. */
  rulesOf: (job: Pick<JobSubmission, 'only' | 'withinSetting' | 'datasets' | 'origin'>) => AudienceRule[]
  /** Whether the job needs the arm64 variant of an image from this registry. */
  needsArm?: ((job: JobSubmission, host: string, signal?: AbortSignal) => Promise<boolean>) | undefined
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
  const dir = localDirOf(submission)
  const unequal = totalProblem(submission, dir, uploadRoot(dir, submission))
  if (unequal !== undefined) throw new NodeError(NodeErrorCode.totalRefused, unequal.join(': '))
  const unscalable = rangeProblem(submission)
  if (unscalable !== undefined) throw new NodeError(NodeErrorCode.rangeRefused, unscalable.join(': '))
  const problem = syncProblem(submission)
  if (problem !== undefined) throw new NodeError(NodeErrorCode.syncRefused, problem.join(': '))
  const unshareable = sharedProblem(submission)
  if (unshareable !== undefined) throw new NodeError(NodeErrorCode.sharedRefused, unshareable.join(': '))
  const misplaced = inPlaceProblem(submission)
  if (misplaced !== undefined) throw new NodeError(NodeErrorCode.inPlaceRefused, misplaced.join(': '))
  try {
    const complete = withStrict(withRange({ ...submission, needs: withTotal(withSync(submission.needs)) }))
    return await packAndStore(complete, options, signal)
  } catch (cause) {
    if (cause instanceof SwarmError || !isDiskFull(cause)) throw cause
    throw new NodeError(
      NodeErrorCode.diskFull,
      `the disk is full, so the job cannot be stored in '${options.blobs.dir}': free some space there, or keep Swarm's data elsewhere with --data-dir`,
      { cause }
    )
  }
}

async function packAndStore(
  original: JobSubmission,
  options: SubmitOptions,
  signal: AbortSignal | undefined
): Promise<PackedJob> {
  const { self, secret, blobs, files, clock, ownSets, ownImages, rulesOf, library, lineage, uploader } = options
  // A confined node must be granted access to the result directory, and that would create it. So a dry run skips the
  // check there.
  if (!(original.dryRun && isConfined())) await checkResultFolder(original.output)
  rejectImageWithApt(original)
  const requested = original.image === undefined ? await withRequirementsText(original) : original
  const { job, trace } = options.id ?? newJob(self)
  const tempDir = await mkdtemp(join(blobs.dir, '.packing-'))
  // Start packing immediately: hashing a dataset or building an image can take minutes, and the user may keep editing
  // meanwhile.
  const cancelPacking = new AbortController()
  const isCached = requested.needs.forget !== true
  const packing = packSource(requested, tempDir, options, { signal: cancelPacking.signal, mayPatch: isCached })
  const packingSettled = Promise.allSettled([packing])
  try {
    // A workload has chosen the variant for all its jobs.
    const needsArm = async (host: string): Promise<boolean> =>
      requested.origin?.setting === undefined && (await options.needsArm?.(requested, host, signal)) === true
    const image = requested.image === undefined ? undefined : await ownImages.resolve(requested.image, signal, needsArm)
    if (image !== undefined && requested.needs.gpus !== undefined) rejectAlpineForGpuJob(image)
    const packages = requested.apt === undefined ? undefined : await ownImages.resolvePackages(requested.apt, signal)
    const submission =
      image === undefined
        ? await withRayOnDemand(requested)
        : { ...requested, command: commandIn(image, requested.command) }
    const data = await ownSets.resolve(
      submission.data ?? [],
      submission.command,
      signal,
      submission.dryRun ? undefined : job
    )
    const { file, blob, count, parts, groupList: list, secrets, uploadWarnings = [], ...notes } = await packing
    const systemImage = systemImageOf(image, packages)
    // Records which named datasets the submission is checked against, and when each was added.
    const checkedFor = Object.fromEntries(library.names().map(({ name, addedAt }) => [name, addedAt]))
    const sources = { ...(await originOf(submission, data)), checkedWith: library.version, checkedFor }
    const usedDatasets = await lineage.datasetsOf(
      { origin: sources, data, image: systemImage, datasets: submission.datasets },
      async () => {
        if (parts !== undefined) await assemble({ base: parts.base.file, patch: parts.patch.file }, blob, file)
        return file
      }
    )
    const datasets = usedDatasets.length === 0 ? undefined : usedDatasets
    const outgoing = { ...submission, datasets, origin: sources }
    const { origin, refusal } = await checkSecrets(outgoing, submission.origin !== undefined, data, secrets, options)
    if (refusal !== undefined) uploadWarnings.push(refusal)
    const only = rulesOf({ only: submission.only, withinSetting: submission.withinSetting, datasets, origin })
    const volumes = jobVolumes({ ...submission, datasets }, data)
    const candidates = await packCandidates(
      image === undefined ? submission : { needs: submission.needs },
      tempDir,
      secret
    )
    const pypiCandidates = image === undefined ? await packPypiCandidates(submission, tempDir, secret) : undefined
    for (const each of parts === undefined ? [{ ...blob, file }] : [parts.base, parts.patch])
      await blobs.adopt(each.file, each, archiveOwner(job), clock.wallMs())
    // Fingerprint the base archive if there is one: it differs little from the patched archive, and providers cache the
    // base.
    const archiveSketch = isCached ? await uploader.sketch(parts?.base ?? blob) : undefined
    const groupList = list && uploader.offerPatch(blob, list)
    // Two candidate environments can share their packages.
    const packed = new Set([...candidates, ...(pypiCandidates ?? [])].flatMap((candidate) => candidate.packed ?? []))
    for (const each of packed) await blobs.adopt(each.file, each.blob, archiveOwner(job), clock.wallMs())
    const { output, env, recipe, notify } = submission
    const upload = submission.uploadTo && pendingUpload(submission.uploadTo)
    const extraFields = {
      variables: Object.keys(env),
      ...inputsOf(job, submission, candidates, secret),
      ...retentionOf(submission),
      ...(await comparisonOf(submission)),
      ...omitUndefined({ recipe, datasets, upload, image: systemImage })
    }
    const marks = submission.marksStderr === true ? { hasLogMarks: true as const } : {}
    const isForMembers =
      submission.only === undefined && (origin.setting ?? settingToKeep(options.people)) === KEPT_MEMBERS
    const hasChosenProviders = submission.only !== undefined || options.people.only !== ''
    const record = {
      job,
      output,
      archive: blob,
      ...(parts && { archiveParts: { base: parts.base.sha256, patch: parts.patch.sha256 } }),
      files: count,
      data,
      origin,
      ...extraFields,
      ...marks,
      ...(only.length === 0 && hasChosenProviders && !isForMembers ? { allowsAnyone: true as const } : {}),
      ...(isForMembers ? { isForMembers: true as const } : {}),
      ...(submission.strict === true ? { strict: true as const } : {}),
      ...(submission.acceptLoss === true ? { acceptsLoss: true as const } : {}),
      ...(submission.inPlace === true ? { inPlace: true as const } : {}),
      ...omitUndefined({ localPaths: submission.localPaths }),
      ...(submission.needs.maxNodes === undefined ? {} : { isRange: true as const }),
      ...(submission.packages?.lostConda === true ? { lostConda: true as const } : {}),
      ...(submission.declared === undefined ? {} : { isDeclared: true as const }),
      ...omitUndefined({ packageChanges: submission.packages?.changes, localChanges: submission.local?.changes }),
      ...omitUndefined({
        commit: submission.repository?.head?.commit,
        subdir: submission.repository?.subdir || undefined
      }),
      logAttempt: 0,
      unpacked: []
    }
    await lineage.track(record)
    await files.create(record, envOf(submission), notify)
    return {
      job,
      trace,
      archive: { ...blob, files: count, ...notes, ...(uploadWarnings.length > 0 && { uploadWarnings }) },
      ...restrictionField(only),
      spec: {
        ...specOf(
          submission,
          { archive: blob, archiveSketch, groupList, data, image, packages, candidates, pypiCandidates },
          self
        ),
        ...volumes,
        ...(only.length > 0 && { only })
      },
      ...omitUndefined({ image: image && submittedImage(image), apt: packages && submittedPackages(packages) })
    }
  } finally {
    cancelPacking.abort()
    await packingSettled
    await rm(tempDir, { recursive: true, force: true })
  }
}

/**
 * A dry run sends nothing, so it gets the refusal as a warning.
 * @param hasOrigin whether the node has made the submission. It checked an archive of its own when it packed it
 */
async function checkSecrets<Origin extends JobOrigin>(
  job: JobSubmission & { origin: Origin },
  hasOrigin: boolean,
  hashed: readonly JobData[],
  packed: Finding[] | undefined,
  { secrets }: SubmitOptions
): Promise<{ origin: Origin; refusal?: string }> {
  if (hasOrigin && 'archive' in job.source) return job
  const data = job.data?.map((set) => ({
    ...set,
    listing: hashed.find(({ name }) => name === set.name)?.manifest.sha256
  }))
  try {
    return await secrets.check({ ...job, data }, packed)
  } catch (error) {
    if (job.dryRun !== true || !(error instanceof SecretError)) throw error
    return { origin: job.origin, refusal: `${error.problem}, so the job would be refused; ${error.hint}` }
  }
}

/** The job's container image, or else its Debian packages. */
function systemImageOf(image: PackedParts['image'], packages: PackedParts['packages']): JobRecord['image'] {
  return image === undefined ? packages && jobPackages(packages) : jobImage(image)
}

/** Whether the result stays on its provider, for how long, and whether it is also downloaded (`comesToo`). */
function retentionOf({ result = 'here', times }: JobSubmission): Pick<JobRecord, 'keep'> {
  if (result === 'here') return {}
  return { keep: { ms: times?.retentionMs ?? MAX_RETENTION_MS, comesToo: result === 'both' } }
}

/**
 * Whether the members see one directory without `--shared`. Those that are independent, or only serve a model, have no
 * files to share. `swarm dev` mirrors the lead's disk, and a shared directory would not outlive its lead.
 */
function wantsOneDirectory({ needs, env, origin, split, command, shared = [] }: JobSubmission): boolean {
  const isIndependent = needs.perNode && (env['WORLD_SIZE'] === '1' || env['SWARM_MPI'] === 'local')
  const isServing = origin?.isReplica === true || split !== undefined
  if (isIndependent || isServing || isDevSession(command) || survivesLosses(needs)) return false
  return mayBeMultiNode(needs) && shared.length === 0
}

/** For the case that a provider cannot share. */
async function comparisonOf(submission: JobSubmission): Promise<Pick<JobRecord, 'comparison'>> {
  if (!wantsOneDirectory(submission)) return {}
  const usesOutput = await mentions(submission, /SWARM_OUTPUT|\/ray\/output|_swarm_call/)
  return { comparison: { usesOutput, ...omitUndefined({ subdir: submission.repository?.subdir }) } }
}

/** The user's environment variables, plus those that Swarm derives from the submission. */
function envOf(submission: JobSubmission): Record<string, string> {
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
  const projectPath = submission.localPaths?.project
  const subdir = submission.repository?.subdir ?? ''
  const modules = [
    pythonPathOf(submission),
    ...modulesIn.map((folder) => join(SandboxPaths.work, subdir, folder))
  ].filter(Boolean)
  return {
    ...omitUndefined({
      SWARM_NOTE: note,
      TZ: submission.timeZone,
      TORCH_ELASTIC_SHUTDOWN_TIMEOUT: torchrunTimeout(submission)
    }),
    ...env,
    ...encodeFields({
      placed: submission.data?.flatMap(({ name, placeIn }) => (placeIn === undefined ? [] : { name, placeIn })),
      setup: setup === undefined ? undefined : { script: setup, inputs: [setupInputs].flat() },
      conda: packages?.conda && withPython(packages.conda, needs.python),
      aliases: image === undefined ? submission.local?.aliases : undefined,
      project: project === undefined || image !== undefined ? undefined : { version: project.version ?? '' },
      declared: image === undefined ? declarationsOf(submission) : undefined,
      shared: wantsOneDirectory(submission) ? [EVERYTHING] : sharedDirs(submission.shared),
      subdir,
      localMounts: localMountsOf(submission),
      login: submission.inPlace === true ? submission.login : undefined,
      displacedFrom: submission.isDisplaced === true && projectPath !== SandboxPaths.work ? projectPath : undefined,
      libraryVariables: submission.libraryVariables,
      needsNamedPaths:
        (submission.inPlace === true || submission.isDisplaced === true) &&
        submission.strict !== false &&
        submission.confirm !== true,
      marksStderr,
      stdin: submission.stdin,
      zoneRule: image === undefined ? zoneRuleOf(env['TZ'] ?? submission.timeZone) : undefined,
      pathVariables: pathVariablesOf(submission)
    }),
    ...(modules.length === 0 ? {} : { PYTHONPATH: modules.join(':') })
  }
}

/** Undefined if providers have nothing to compare. */
function declarationsOf({ declared, packages, project }: JobSubmission): Declarations | undefined {
  return declared ?? ((packages?.conda ?? project) === undefined ? undefined : {})
}

/** A strict job fails if its packages differ from its project's, so it never falls back to running without them. */
function withStrict(submission: JobSubmission): JobSubmission {
  const { strict, needs, packages } = submission
  if (strict !== true) return submission
  return {
    ...submission,
    needs: withFeature(needs, Feature.strict),
    packages: packages && { ...packages, isOptional: false }
  }
}

/** Providers take `/work` in PYTHONPATH for the upload, also if the project's own path begins with it. */
function pythonPathOf({ env, shellEnv, localPaths }: JobSubmission): string | undefined {
  const { project = '' } = localPaths ?? {}
  const isTranslated = [shellEnv].flat().includes('PYTHONPATH')
  if (isTranslated || !project.startsWith(`${SandboxPaths.work}/`)) return env['PYTHONPATH']
  const inUpload = (path: string): string =>
    isWithin(path, project) ? SandboxPaths.work + path.slice(project.length) : path
  return env['PYTHONPATH']?.split(':').map(inUpload).join(':')
}

/** Lets providers start Ray on demand, unless the job specifies a Ray version or appears to use Ray. */
async function withRayOnDemand(submission: JobSubmission): Promise<JobSubmission> {
  const { needs } = submission
  if (needs.ray !== '' || needsRayAtOnce(submission.command, needs) || (await mentionsRay(submission)))
    return submission
  return { ...submission, needs: { ...needs, rayOnDemand: true } }
}

/**
 * The time that torchrun gives its workers to exit, in seconds. By default it kills them 30 s after SIGTERM, whatever
 * the grace period.
 */
function torchrunTimeout({ times }: JobSubmission): string | undefined {
  const graceMs = times?.graceMs ?? GRACE_MS
  return graceMs > GRACE_MS ? String(Math.ceil(graceMs / 1000)) : undefined
}

/** Generates a random 128-bit trace ID, and derives the job ID from it. */
export function newJob(self: PeerId): Pick<PackedJob, 'job' | 'trace'> {
  const trace = randomBytes(16).toString('hex')
  return { job: jobIdOf((data) => hash('sha256', data, 'buffer'), self, trace), trace }
}

function specOf(submission: JobSubmission, packed: PackedParts, self: PeerId): JobSpec {
  const { archive, groupList, data, image, packages } = packed
  const { name, command, waitMs, dryRun, confirm, times = {}, maxRestarts, replaceSlow, prefer, doneBy } = submission
  const { split, earlierStages, trustsMembers } = submission
  const needs = { ...submission.needs, isolation: isolationOf(submission) }
  const complete = { ...submission, needs: withDev(withSlurm(needs, command), command) }
  const [first, ...otherwise] = demandsOf(complete, packed, self)
  const alternatives = alternativesOf(complete, packed, self)
  const systemImage = systemImageOf(image, packages)
  return {
    name,
    ...first,
    command,
    archive,
    data: data.map(asDataset),
    waitMs: dryRun === true ? 0 : waitMs,
    ...(submission.inPlace === true && { inPlace: true }),
    ...(wantsOneDirectory(submission) && { oneDirectory: true }),
    ...(isTrialOrReplica(submission) && { waitsWhileBusy: true }),
    times,
    dryRun: dryRun === true,
    confirm: confirm === true,
    ...(otherwise.length === 0 ? {} : { otherwise }),
    ...(alternatives.length === 0 ? {} : { alternatives }),
    outlastsSilence: outlastsSilence(submission),
    prices: submission.prices ?? [],
    hasCeiling: submission.prices !== undefined && hasCeiling(submission),
    ...omitUndefined({ split, earlierStages, trustsMembers, groupList }),
    ...omitUndefined({ maxCostMicro: submission.maxCostMicro, isRetried: submission.origin?.isRetried }),
    ...omitUndefined({
      image: systemImage && asDataset(systemImage),
      prefer,
      doneBy,
      maxRestarts,
      replaceSlow: replaceSlow || undefined
    })
  }
}

/**
 * Whether the job keeps running when its providers lose contact with the requester. Replicas get their work from the
 * requester, and a dev session is useless without its user.
 */
function outlastsSilence({ origin, command }: JobSubmission): boolean {
  return origin?.isReplica !== true && !isDevSession(command)
}

function isTrialOrReplica({ origin }: { origin?: JobSubmission['origin'] }): boolean {
  return origin?.isReplica === true || origin?.study !== undefined
}

function submittedPackages({ list }: PinnedPackages): SubmittedPackages {
  return { name: list.name, count: list.files.length, sizeBytes: list.sizeBytes }
}

function submittedImage(image: PinnedImage): SubmittedImage {
  const { list, isPrivate } = image
  return { name: fullName(image), sizeBytes: list.sizeBytes, ...omitUndefined({ isPrivate: isPrivate || undefined }) }
}

/** Keeps only the fields that providers may see. */
function asDataset({ name, manifest, sizeBytes, keptBy }: Dataset): Dataset {
  return { name, manifest, sizeBytes, ...omitUndefined({ keptBy }) }
}
