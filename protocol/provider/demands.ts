/** Checks a job's requirements other than units: packages, image, datasets and internet access. */
import { ownValue } from '../own-value.ts'
import type { ProviderSettings } from '../provider-settings.ts'
import { forbiddenIndex } from '../fit/indexes.ts'
import { type Commit, type PeerId, RefusalCode, type Requirements, Egress } from '../messages/messages.ts'
import type { LeaseRow } from './state.ts'
import type { RefusalReason } from '../messages/make.ts'
import { EGRESS_NOTE } from '../fit/advert.ts'
import { mismatch } from '../fit/mismatch.ts'
import { savedBuildMs } from '../fit/package-sketch.ts'
import { minorVersion, satisfiesMinor } from '../fit/versions.ts'
import { isContainerImage, registryMismatch } from '../fit/image.ts'

const MIB = 1024 * 1024
/** The maximum size of a requirements file: about 2,000 lines with hashes. */
export const MAX_REQUIREMENTS_BYTES = 256 * 1024

/**
 * Expected build time before any build was measured, in ms. torch with its dependencies took 21 s from a local index.
 */
export const ASSUMED_BUILD_MS = 60_000

/** The minimum build estimate. Locks, a download and pip's startup take at least this long. */
export const MIN_BUILD_MS = 5_000

/** Expected time to install a Python with Ray, in ms. It downloads about 200 MB. */
export const ASSUMED_PYTHON_MS = 90_000

/** Why this provider cannot build the job's environment, or undefined. */
export function environmentProblem(settings: ProviderSettings, needs: Requirements): RefusalReason | undefined {
  if (needs.requirements === '') return undefined
  if (settings.builds === true) return forbiddenIndex(needs, settings.indexes ?? [])
  return { code: RefusalCode.environment, field: 'requirements', asked: 'an environment', have: 'builds none' }
}

/** The value of `Bid.startWaitMs`. 0 if there is nothing to build or it is already built. */
export function startWaitMs(settings: ProviderSettings, needs: Requirements): number {
  const { versions, environments = [], installedPythons = {} } = settings
  const builtEnvironments = satisfiesMinor(needs.python, versions.python)
    ? environments
    : ownValue(installedPythons, minorVersion(needs.python))
  const isBuilt = needs.requirements === '' || builtEnvironments?.includes(needs.requirements) === true
  return (builtEnvironments === undefined ? ASSUMED_PYTHON_MS : 0) + (isBuilt ? 0 : remainingBuildMs(settings, needs))
}

/** The typical build time, minus the time saved by cached packages. */
function remainingBuildMs(settings: ProviderSettings, { python, packageSketch }: Requirements): number {
  const { versions, reusable = [], buildMs = ASSUMED_BUILD_MS } = settings
  if (packageSketch === undefined) return buildMs
  const minor = minorVersion(python || versions.python)
  const samePython = reusable.filter((each) => each.python === minor)
  return Math.max(MIN_BUILD_MS, buildMs - savedBuildMs(packageSketch, samePython))
}

/**
 * Why this provider cannot give the job the internet access that it requests. Offer and Commit must both request it.
 */
export function egressProblem(settings: ProviderSettings, { egress }: Requirements): RefusalReason | undefined {
  if (egress === Egress.none || egress === settings.egress) return undefined
  return { code: RefusalCode.egress, field: 'egress', asked: egress, have: settings.egress || 'none' }
}

/** The note about internet access in this provider's advert. */
export function egressNote({ egress = Egress.none }: ProviderSettings): Record<string, string> {
  return egress === Egress.none ? {} : { [EGRESS_NOTE]: egress }
}

/** Refuses datasets that exceed the available space. The refusal names both sizes. */
export function dataProblem(
  settings: ProviderSettings,
  { dataBytes }: Pick<Requirements, 'dataBytes'>
): RefusalReason | undefined {
  const availableMib = settings.dataMib ?? settings.diskMib
  if (dataBytes <= availableMib * MIB) return undefined
  const asked = `${Math.ceil(dataBytes / MIB)} MiB of data`
  return { code: RefusalCode.disk, field: 'dataBytes', asked, have: `${availableMib} MiB for data` }
}

/**
 * Why this provider refuses the job's image: its owner does not allow the registry, or there is not enough disk space.
 */
export function imageProblem(settings: ProviderSettings, { image }: Requirements): RefusalReason | undefined {
  if (image === undefined) return undefined
  const forbidden = registryMismatch({ image }, settings.images)
  if (forbidden !== undefined || isImageCached(settings, image.list)) return forbidden
  const availableMib = settings.imageMib ?? settings.diskMib
  if (image.diskBytes <= availableMib * MIB) return undefined
  const asked = `${Math.ceil(image.diskBytes / MIB)} MiB for ${isContainerImage(image) ? 'an image' : 'packages'}`
  return { code: RefusalCode.disk, field: 'image.diskBytes', asked, have: `${availableMib} MiB for images` }
}

/** The value of `Bid.imageBytes`. 0 if there is no image, or it is fully cached. */
export function imageBytes(settings: ProviderSettings, { image }: Requirements): number {
  return image === undefined || isImageCached(settings, image.list) ? 0 : image.sizeBytes
}

/** The image's download time, which is part of `Bid.startWaitMs`. Unpacking overlaps with the download. */
export function imageWaitMs(settings: ProviderSettings, needs: Requirements, bytesPerSecond: number): number {
  return Math.ceil((imageBytes(settings, needs) / bytesPerSecond) * 1000)
}

/** The name of the dataset of which this member fetches only its own layers, if any. */
export function partialData({ split, members }: Commit, self: PeerId): string | undefined {
  return split?.firstHasData === true && members[0]?.peer === self ? undefined : split?.data
}

/**
 * Refuses a Commit message whose requirements differ from those of the earlier Award message, because the sandbox was
 * built for the Award.
 */
export function changedSinceAward(
  { needs }: Pick<LeaseRow, 'needs'>,
  body: Commit,
  self: PeerId
): RefusalReason | undefined {
  const { requirements, egress, data, image } = body
  const changeRefusal = (field: string, asked: string, have: string): RefusalReason =>
    mismatch(RefusalCode.badRequest, field, asked, have)
  const { sha256 = '', sizeBytes = 0 } = requirements ?? {}
  if (sha256 !== needs.requirements || sizeBytes > MAX_REQUIREMENTS_BYTES) {
    const have = `${needs.requirements || 'none'}, at most ${MAX_REQUIREMENTS_BYTES} bytes`
    return changeRefusal('requirements', `${sha256 || 'none'}, ${sizeBytes} bytes`, have)
  }
  if (egress !== needs.egress) return changeRefusal('egress', egress || 'none', needs.egress || 'none')
  const partial = body.split && data.find(({ name }) => name === partialData(body, self))
  const dataBytes = data.reduce((sum, dataset) => sum + (dataset === partial ? 0 : dataset.sizeBytes), 0)
  if (dataBytes > needs.dataBytes) return changeRefusal('data', `${dataBytes} bytes`, `${needs.dataBytes} bytes`)
  const manifestDigest = image?.manifest.sha256 ?? 'none'
  const awardedDigest = needs.image?.list ?? 'none'
  const isLarger = (image?.sizeBytes ?? 0) > (needs.image?.sizeBytes ?? 0)
  if (manifestDigest !== awardedDigest || isLarger)
    return changeRefusal('image', isLarger ? 'a larger image' : manifestDigest, awardedDigest)
  return undefined
}

function isImageCached({ heldImages = [] }: ProviderSettings, manifestDigest: string): boolean {
  return heldImages.includes(manifestDigest)
}
