/** Derives a job's requirements and their fallbacks, including its packages. */
import { createHmac } from 'node:crypto'
import { mkdtemp, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Feature, needsConda, withFeature } from '../../../../protocol/fit/features.ts'
import { uploadRoot } from '../../../files/archive/upload-root.ts'
import { isMpiLocal, mpiLaunches } from '../../../lease/mpi/command.ts'
import { sharedDirs } from '../../../lease/shared/spec.ts'
import type { IndexNeeds } from '../../../../protocol/fit/indexes.ts'
import type { Alternative, Concessions, Demands } from '../../../../protocol/job-spec.ts'
import { NO_RAY, satisfiesMinor } from '../../../../protocol/fit/versions.ts'
import {
  type Blob,
  type Digest,
  type PeerId,
  PLAIN_PROGRAM,
  type Requirements
} from '../../../../protocol/messages/messages.ts'
import type { JobData } from '../../../files/data/own-sets.ts'
import { LayerError, LayerErrorCode } from '../../../lease/environment/errors.ts'
import {
  type CudaNeed,
  cudaNeed,
  cudaReason,
  mayNeedPtx,
  VLLM_PTX,
  withCuda
} from '../../../lease/environment/packages/cuda.ts'
import { wantsOtherRay, withRayVersion } from '../../../lease/environment/packages/ray/declared-ray.ts'
import { cudaOfIndex, takeIndexes } from '../../../lease/environment/packages/indexes.ts'
import { withRaylessMarker } from '../../../lease/environment/packages/ray/ray-use.ts'
import { parseRequirements, pinnedRay } from '../../../lease/environment/packages/requirements.ts'
import { RAY_VERSION } from '../../../lease/environment/versions.ts'
import { parseVolumes } from '../../../lease/volumes/spec.ts'
import { takeSendLines } from '../../../lease/environment/packages/supplied.ts'
import {
  optionalRequirementsIn,
  withOptionalRequirements
} from '../../../lease/environment/packages/optional-requirements.ts'
import type { JobSubmission } from '../../job.ts'
import type { PinnedImage } from '../../../files/images/images.ts'
import type { PinnedPackages } from '../../../files/images/own-images.ts'
import { isHubAddress } from '../../../files/models/address.ts'
import { packageSketch } from '../../../../protocol/fit/package-sketch.ts'
import { withConda } from './conda-demands.ts'
import { familyOf } from './family.ts'
import { withImageCuda } from './image-cuda.ts'
import { imageNeed, packagesNeed } from './image-demands.ts'
import { omitUndefined } from '../../../core/given.ts'
import { digestOfFile } from '../../../core/disk/file-bytes.ts'
import { localDirOf } from '../../ray-hints.ts'
import { mayBeMultiNode } from '../../fields/size.ts'

interface PackedRequirements {
  file: string
  blob: Blob
  /** The package indexes that the file specifies. */
  indexes: IndexNeeds
  /** The CUDA requirements that the packages imply. */
  cuda: CudaNeed | undefined
  /** The Ray version that the file pins, or ''. */
  ray: string
  /** Whether the job needs a Ray version that providers must install first. */
  hasOtherRay: boolean
  needsBuilds: boolean
  /** A compact fingerprint of the package list, for comparison with other lists. */
  sketch?: string | undefined
}

/** One candidate environment: packages and their Python version. */
export interface Candidate {
  packed?: PackedRequirements | undefined
  python?: string
}

/**
 * The job's candidate environments, in order of preference. The last is its minimum requirement.
 * @param secret the HMAC key for the package list's fingerprint (`sketch`), so that other peers can neither read nor
 * forge it
 * @throws LayerError requirements, with the file or the line
 */
export async function packCandidates(
  { needs, requirementsText, packages }: Pick<JobSubmission, 'needs' | 'requirementsText' | 'packages'>,
  dir: string,
  secret?: Uint8Array
): Promise<[Candidate, ...Candidate[]]> {
  if (requirementsText !== undefined && packages?.conda !== undefined)
    throw new LayerError(
      LayerErrorCode.requirements,
      'a job cannot have both a requirements file and a conda environment'
    )
  if (packages?.conda !== undefined && mustInstallRay(needs))
    throw new LayerError(
      LayerErrorCode.requirements,
      `a conda environment runs with the provider's Ray ${RAY_VERSION}: remove --ray ${needs.ray}, or list the packages with --requirements FILE`
    )
  const explicitText = requirementsText ?? ''
  const { text = '', python, otherPythons = [], raylessImports } = packages ?? {}
  const combinedText = text === '' ? explicitText : withOptionalRequirements(explicitText, takeSendLines(text).text)
  const markedText =
    raylessImports === undefined || needs.ray !== '' ? combinedText : withRaylessMarker(combinedText, raylessImports)
  const packed = await packRequirements(
    withRayVersion(markedText, needs.ray),
    needs.ray,
    join(dir, text === '' ? 'requirements.txt' : 'with-packages.txt'),
    secret
  )
  if (python === undefined || needs.python !== '') return [{ packed }]
  return [{ packed, python }, ...otherPythons.map((other) => ({ packed, python: other })), { packed }]
}

/** The candidates with PyPI's build of torch instead of the user's. */
export async function packPypiCandidates(
  { local, packages, ...submission }: JobSubmission,
  dir: string,
  secret?: Uint8Array
): Promise<PackedParts['pypiCandidates']> {
  const text = local?.withPypiTorch
  if (text === undefined || packages === undefined) return undefined
  return await packCandidates(
    { ...submission, packages: { ...packages, text } },
    await mkdtemp(join(dir, 'pypi-')),
    secret
  )
}

/**
 * Validates each line of a requirements file before any provider is contacted, and writes the text to `file`. Returns
 * undefined if the file requires nothing.
 * @param rayFlag the value of `--ray`
 */
async function packRequirements(
  rawText: string,
  rayFlag: string,
  file: string,
  secret?: Uint8Array
): Promise<PackedRequirements | undefined> {
  const { text, indexes } = takeIndexes(rawText)
  const requirements = parseRequirements(text)
  const { ray, supplied, needsBuilds = false } = optionalRequirementsIn(text) ?? {}
  const hasOtherRay = wantsOtherRay(text, rayFlag)
  const hasLines = requirements.some(({ isConstraint }) => isConstraint !== true)
  // The job's Ray version is recorded only in comment lines, so a file without requirement lines may still be needed.
  if (!hasLines && !hasOtherRay && (ray ?? supplied) === undefined) return undefined
  await writeFile(file, text, { mode: 0o600 })
  const blob = { sha256: await digestOfFile(file), sizeBytes: Buffer.byteLength(text) }
  const cuda = cudaNeed(requirements, cudaOfIndex(indexes))
  const hashes = requirements.flatMap((line) => {
    if (secret === undefined || line.isConstraint === true) return []
    const hashInput = JSON.stringify(['swarm/packages/v1', line.text, indexes])
    return createHmac('sha256', secret).update(hashInput).digest('base64url')
  })
  const sketch = packageSketch(hashes)
  return { file, blob, indexes, cuda, ray: pinnedRay(requirements), hasOtherRay, needsBuilds, sketch }
}

/** A job's packed files and pinned inputs. */
export interface PackedParts {
  archive: Blob
  archiveSketch?: string | undefined
  groupList?: string | undefined
  data: readonly JobData[]
  image: PinnedImage | undefined
  /** Debian packages that are added to the providers' systems. */
  packages?: PinnedPackages | undefined
  candidates: readonly [Candidate, ...Candidate[]]
  /** The same with PyPI's build of torch, if the job may fall back to that. */
  pypiCandidates?: PackedParts['candidates'] | undefined
}

/** Requires MPI support if the job runs MPI on several providers. Without it, all ranks would run on one of them. */
function withMpi({ needs, command, env, ...job }: JobSubmission): JobSubmission['needs'] {
  const dir = localDirOf(job)
  const spansProviders =
    needs.nodes > 1 && !isMpiLocal(env) && mpiLaunches(command, dir, uploadRoot(dir, job)).length > 0
  return spansProviders ? withFeature(needs, Feature.mpi) : needs
}

function withVolumeFeature(needs: JobSubmission['needs'], { volume }: JobSubmission): JobSubmission['needs'] {
  return parseVolumes(volume).length === 0 ? needs : withFeature(needs, Feature.volumes)
}

/** One provider needs no mount. */
function withShared(needs: JobSubmission['needs'], { shared }: JobSubmission): JobSubmission['needs'] {
  return mayBeMultiNode(needs) && sharedDirs(shared).length > 0 ? withFeature(needs, Feature.shared) : needs
}

function withPlaced(needs: JobSubmission['needs'], { data = [] }: JobSubmission): JobSubmission['needs'] {
  return data.some(({ placeIn }) => placeIn !== undefined) ? withFeature(needs, Feature.include) : needs
}

/** Whether the requested Ray version differs from the one that providers have preinstalled. */
function mustInstallRay({ ray }: Pick<Requirements, 'ray'>): boolean {
  return !satisfiesMinor(ray, RAY_VERSION)
}

/** The job's own Ray runs its cluster, so the provider's version does not matter. */
function withOtherRay(demands: Demands): Demands {
  return { ...demands, needs: withFeature({ ...demands.needs, ray: '' }, Feature.otherRay) }
}

/** The directory of Swarm's engines. Stored services name it, so it does not move. */
const ENGINE_DIR = /\/cli\/serve\/engine(\/|$)/

/** Swarm's engine uses the kernels that need the newer driver. A user's own vLLM can choose others. */
function usesSwarmEngine(submission: JobSubmission): boolean {
  const { requirements, packages } = submission
  return ENGINE_DIR.test(requirements ?? (packages?.text ? '' : localDirOf(submission)))
}

/** What the job tries if no provider can take it with any of `demandsOf`. */
export function alternativesOf(submission: JobSubmission, parts: PackedParts, self: PeerId): Alternative[] {
  const { needs } = submission
  const withOlderDriver = (concessions: Concessions, candidates: PackedParts['candidates']): Alternative[] => {
    const [{ packed }] = candidates
    if (packed === undefined || needs.gpus === undefined) return []
    if (!mayNeedPtx(needs.gpus, packed.cuda) || usesSwarmEngine(submission)) return []
    // Any `minCuda` waives the rule for PTX.
    const waived = { ...submission, needs: { ...needs, gpus: { ...needs.gpus, minCuda: '0' } } }
    const choices = demandsOf(waived, { ...parts, candidates }, self)
    return [{ concessions: { ...concessions, driverBelow: VLLM_PTX.driver }, choices }]
  }
  const withOwnTorch = withOlderDriver({}, parts.candidates)
  const { pypiCandidates: candidates } = parts
  if (candidates === undefined) return withOwnTorch
  return [
    ...withOwnTorch,
    { concessions: { pypiTorch: true }, choices: demandsOf(submission, { ...parts, candidates }, self) },
    ...withOlderDriver({ pypiTorch: true }, candidates)
  ]
}

/** The job's requirements for each candidate environment. */
export function demandsOf(
  submission: JobSubmission,
  { archive, archiveSketch, data, image, packages, candidates }: PackedParts,
  self: PeerId
): [Demands, ...Demands[]] {
  const { command, family } = submission
  const needsForUpload = withPlaced(withMpi(submission), submission)
  const needs = withShared(withVolumeFeature(needsForUpload, submission), submission)
  const commonNeeds = (requirements: Digest): Requirements => ({
    ...PLAIN_PROGRAM,
    ...needs,
    archiveBytes: archive.sizeBytes,
    ...omitUndefined({ archiveSketch }),
    family: family ?? familyOf({ command, requirements }, self),
    ...(submission.setup === undefined ? {} : { features: [...(needs.features ?? []), Feature.setup] }),
    dataBytes: data.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    ...(data.some(({ root }) => isHubAddress(root)) ? { hub: true } : {})
  })
  if (image !== undefined) {
    // The image supplies Python and the packages, so the provider's versions do not matter.
    const { gpus, reason: driverReason } = (needs.gpus && withImageCuda(needs.gpus, image)) ?? {}
    const imageNeeds = { ray: needs.ray || NO_RAY, python: '', gpus, image: imageNeed(image) }
    const imageDemands = {
      needs: { ...commonNeeds(image.list.digest), ...imageNeeds },
      ...omitUndefined({ driverReason })
    }
    return [wantsOtherRay('', needs.ray) ? withOtherRay(imageDemands) : imageDemands]
  }
  const demands = ({ packed, python }: Candidate): Demands => {
    const { blob: requirements, cuda, indexes, ray = '' } = packed ?? {}
    const baseNeeds = commonNeeds(requirements?.sha256 ?? '')
    const gpus = needs.gpus && withCuda(needs.gpus, cuda, submission.env?.['MODEL_QUANTIZATION'])
    const ptxFromLock = packed !== undefined && needs.gpus !== undefined && mayNeedPtx(needs.gpus, cuda)
    return {
      needs: {
        ...baseNeeds,
        ...(packed?.needsBuilds ? { features: [...(baseNeeds.features ?? []), Feature.sourceBuilds] } : {}),
        ray: needs.ray || ray,
        gpus: gpus && ptxFromLock ? { ...gpus, ptxFromLock } : gpus,
        requirements: requirements?.sha256 ?? '',
        ...indexes,
        ...omitUndefined({ python, packageSketch: packed?.sketch, image: packages && packagesNeed(packages) })
      },
      ...omitUndefined({ requirements }),
      ...(cuda !== undefined && gpus !== undefined && gpus !== needs.gpus
        ? { driverReason: cudaReason(cuda, gpus) }
        : {})
    }
  }
  const [first, ...others] = candidates
  const { conda, isOptional } = submission.packages ?? {}
  const canDropPackages = isOptional === true && submission.requirements === undefined && !mustInstallRay(needs)
  const fallbackCandidates = canDropPackages && first.packed !== undefined ? candidates : []
  const [best, ...rest] = withConda([demands(first), ...others.map(demands)], conda)
  const withRay = (each: Demands): Demands =>
    first.packed?.hasOtherRay === true && !needsConda(each.needs) ? withOtherRay(each) : each
  return [
    withRay(best),
    ...rest.map(withRay),
    ...fallbackCandidates.map(
      (candidate): Demands => ({ ...demands({ ...candidate, packed: undefined }), withoutPackages: true })
    )
  ]
}
