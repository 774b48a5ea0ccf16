/**
 * Takes a snapshot of a pipeline: packs each step, pins it (fixes the versions of its requirements, image and datasets,
 * and its prices), and computes the key that decides whether its result can be reused.
 */
import { rm } from 'node:fs/promises'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { includedOf } from '../../files/archive/include/included.ts'
import { sortByDependencies } from '../../../protocol/steps/order.ts'
import { jobInAddress } from '../../files/data/address.ts'
import type { RequestedData } from '../../files/data/own-sets.ts'
import type { Restriction } from '../../jobs/dataset-rules.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { jobNamed, pinJob, type PinningNode, pinPrices, withRequirementsText } from '../../jobs/snapshot.ts'
import { outputNote } from '../base/output-note.ts'
import type { RulesNode } from '../base/privacy.ts'
import { separatelyUploadedPaths, withListingsOf } from '../base/program-job.ts'
import { digestOfCode } from '../base/reruns/code.ts'
import { digestOf, identityOf } from '../base/reruns/identity.ts'
import { filesOf, filesOfPieces, inputFiles, type Source } from '../maps/inputs/sources.ts'
import { addDigests, contentText } from '../maps/reruns/inputs.ts'
import { resultPaths } from '../maps/results/result-folder.ts'
import { resultsReadBy, sourcesOf, dependenciesOf } from './order.ts'
import type { SavedStep, StepsSubmission, StepSubmission } from './setup.ts'
import type { StepMaps } from './step-maps.ts'
import type { Finding } from '../../files/archive/secret-search.ts'
import type { StepPrograms } from './step-programs.ts'
import { checkUnwritten } from './unwritten.ts'

export type PackedStep = Pick<
  SavedStep,
  'name' | 'after' | 'job' | 'map' | 'env' | 'archive' | 'key' | 'code' | 'inputList'
>

export interface PackedPipeline {
  packed: PackedStep[]
  /** What was not uploaded, and why. */
  leftOut: string[]
  uploadWarnings: string[]
  /** The dataset rules that restrict which providers may run the steps. */
  rules: string[]
}

export interface PackingOptions {
  node: PinningNode & RulesNode & Pick<SwarmNode, 'findAwaited'>
  maps: Pick<StepMaps, 'lastSources'>
  programs: StepPrograms
  /** The steps of the previous run that may have results. */
  earlier: readonly SavedStep[]
  /** A directory for unfinished archives, which is removed afterwards. */
  into: string
  copiesDir: string
  maxBytes: number
}

interface Program extends Pick<PackedPipeline, 'leftOut' | 'uploadWarnings'> {
  secrets: Finding[] | undefined
  step: Omit<PackedStep, 'key' | 'inputList'> & { code: string }
  sources: Source[]
}

export async function packPipeline(submission: StepsSubmission, options: PackingOptions): Promise<PackedPipeline> {
  const { node, maps, programs } = options
  // Pack all code first: hashing a dataset or building an image can take minutes, during which the user may keep
  // editing.
  const packedPrograms: Program[] = []
  try {
    for (const step of submission.steps) packedPrograms.push(await packProgram(step, submission, options))
  } finally {
    await rm(options.into, { recursive: true, force: true })
  }

  const names = submission.steps.map(({ name }) => name)
  const isStepResult = ({ path = '' }: RequestedData): boolean => names.includes(jobInAddress(path) ?? '')
  const packed: PackedStep[] = []
  const rules: string[] = []
  const restrictions = new Map<string, Restriction>()
  for (const { step, sources, secrets } of packedPrograms) {
    const { name, env, code, map } = step
    const after = await Promise.all(
      step.after.map(async (dependency) => (names.includes(dependency) ? dependency : jobNamed(node, dependency)))
    )
    const others = packed.map(({ job }) => job)
    const earlier = options.earlier.find((one) => one.name === name)
    const pinned = await pinJob(node, withListingsOf(step.job, others), options.copiesDir, isStepResult, earlier?.job)
    const job = await node.secrets.check(pinned, secrets, filesOf(sources))
    if (sources.length > 0) await addDigests(sources, await maps.lastSources(name))
    // Other steps' results do not exist yet. Their dataset rules are added when this step starts.
    const data = (job.data ?? []).filter((dataset) => !isStepResult(dataset))
    const origin = { ...job.origin, paths: filesOf(sources) }
    const restriction = await node.datasetRules.check({ ...job, data, origin }, programs.archive(step.archive))
    rules.push(...restriction.restrictedBy)
    restrictions.set(name, restriction)
    const key = identityOf({ job, env, code }, ...(map === undefined ? [] : [map, contentText(sources)]))
    packed.push({
      ...step,
      after,
      job,
      key,
      inputList: sources.length > 0 ? await programs.addInputs(sources) : undefined
    })
  }
  const inputs = packedPrograms.flatMap(({ sources }) => filesOf(sources))
  const staleWarnings = await checkUnwritten(node, packed, inputs)
  return {
    packed: withChainedKeys(await withPrices(node, packed, restrictions)),
    leftOut: [...new Set(packedPrograms.flatMap(({ leftOut }) => leftOut))],
    uploadWarnings: [...new Set([...packedPrograms.flatMap(({ uploadWarnings }) => uploadWarnings), ...staleWarnings])],
    rules
  }
}

async function packProgram(
  { dir, without: envFiles = [], ...step }: StepSubmission,
  { output, steps, file: pipelineFile }: StepsSubmission,
  { programs, into, maxBytes }: PackingOptions
): Promise<Program> {
  const { packDirectory } = await import('../../files/archive/pack.ts')
  const { env, map } = step
  const job = await withRequirementsText(step.job)
  const { command, setup, project, repository } = job
  const warnings: string[] = []
  const sources = await sourcesOf(step, resultPaths(output, steps), (warning) => warnings.push(warning))
  // Each provider gets only the files of its own pieces.
  const without = [
    ...envFiles,
    ...(await separatelyUploadedPaths(job)),
    output,
    ...filesOfPieces(sources, command, env)
  ]
  const {
    file,
    sha256: archive,
    leftOut,
    secrets,
    uploadWarnings = []
  } = await packDirectory(dir, { repository, maxBytes, without, included: includedOf(dir, job), into })
  await programs.addArchive(file, archive)
  const program = {
    dir,
    command,
    setup,
    project,
    repository,
    pipelineFile,
    given: [...Object.values(env), ...(map?.inputs ?? [])],
    inputs: inputFiles(sources),
    otherCommands: steps.map((other) => other.job.command)
  }
  const code = await digestOfCode(program, programs.archive(archive), without, includedOf(dir, job))
  return {
    step: { ...step, job, archive, code },
    sources,
    secrets,
    leftOut: [...leftOut, ...(await outputNote(dir, output))],
    uploadWarnings: [...uploadWarnings, ...warnings]
  }
}

/**
 * Pins each step's prices. A step inherits the dataset rules of the steps whose results it reads, and only allowed
 * providers are asked for prices.
 */
async function withPrices(
  node: PinningNode,
  steps: readonly PackedStep[],
  restrictions: ReadonlyMap<string, Restriction>
): Promise<PackedStep[]> {
  const inherited = new Map<string, PeerId[] | undefined>()
  for (const { step } of topologicalSteps(steps)) {
    const stepAudience = restrictions.get(step.name)?.inheritedAudience
    inherited.set(
      step.name,
      intersectAudiences([stepAudience, ...resultsReadBy(step).map((name) => inherited.get(name))])
    )
  }
  return await Promise.all(
    steps.map(async (step) => {
      const audience = intersectAudiences([restrictions.get(step.name)?.audience, inherited.get(step.name)])
      return { ...step, job: await pinPrices(node, step.job, audience) }
    })
  )
}

/** Intersects lists of allowed providers. Undefined means any provider. */
function intersectAudiences(audiences: ReadonlyArray<PeerId[] | undefined>): PeerId[] | undefined {
  const [first, ...others] = audiences.filter((audience) => audience !== undefined)
  return first?.filter((peer) => others.every((other) => other.includes(peer)))
}

/** Mixes the keys of each step's dependencies into its own, so that it is re-run whenever one of them is. */
function withChainedKeys(steps: readonly PackedStep[]): PackedStep[] {
  const keys = new Map<string, string>()
  for (const { step, after } of topologicalSteps(steps))
    keys.set(step.name, after.length === 0 ? step.key : digestOf([step.key, after.map((before) => keys.get(before))]))
  return steps.map((step) => ({ ...step, key: keys.get(step.name)! }))
}

/** Sorts the steps topologically. */
export function topologicalSteps(steps: readonly PackedStep[]): Array<{ step: PackedStep; after: string[] }> {
  return sortByDependencies(steps.map((step) => ({ step, name: step.name, after: dependenciesOf(step, steps) })))
}
