/** The parts of a job's or a workload's request that refer to files and to earlier work. */
import type { Placement } from '../../files/archive/include/included.ts'
import type { Repository } from '../../files/archive/upload-root.ts'
import { jobAddress, jobInAddress } from '../../files/data/address.ts'

export interface Job {
  command: string[]
  /** Limits the providers that may run the job. */
  only?: string
  strict?: boolean
  notify?: string[]
  image?: string
  apt?: string
  uploadTo?: { url: string }
  repository?: Repository
  requirements?: string
  packages?: { text: string }
  include?: string[]
  inPlace?: boolean
  data?: Array<Placement & { name: string; path?: string; hub?: string; convertedFrom?: string }>
}

interface Folder {
  dir: string
  /** Paths to exclude from the upload. */
  without?: string[]
  /** Extra directories whose files are uploaded as if they were in `dir`. */
  alsoFrom?: string[]
}

interface Inputs {
  inputs: string[]
  /** The directory that relative inputs are resolved against. */
  from: string
}

type Variables = Record<string, string>
type Program = Folder & { job: Job; env: Variables }

type Service = Program & { name: string; replicas: unknown; tuning?: object; timeZone?: string }

/** The fields of a job's or a workload's request that refer to files. A service has no `output`. */
export type Submission = { output?: string; check?: { program?: string[] } } & (
  | (Job & { source: Folder; env: Variables })
  | Program
  | (Program & Inputs)
  | Service
  | { file?: string; steps: Array<Program & { name: string; map?: Inputs }> }
)

/** One job of a submission. Only a pipeline has several. */
export interface Part {
  job: Job
  folder: Folder
  env: Variables
  map?: Inputs | undefined
}

export function isService(body: Submission): body is Service {
  return 'replicas' in body
}

export function partsOf(body: Submission): Part[] {
  if ('steps' in body) return body.steps.map((step) => ({ job: step.job, folder: step, env: step.env, map: step.map }))
  if ('source' in body) return [{ job: body, folder: body.source, env: body.env }]
  return [{ job: body.job, folder: body, env: body.env, map: 'inputs' in body ? body : undefined }]
}

/** The jobs and maps that the work waits for or reads, without a pipeline's own steps. */
export function earlierNames({ body, after = [] }: { body: Submission; after?: string[] | undefined }): string[] {
  const ownSteps = 'steps' in body ? body.steps.map(({ name }) => jobAddress(name)) : []
  const addresses = partsOf(body).flatMap(({ job, map }) => [
    ...(job.data ?? []).flatMap(({ path }) => path ?? []),
    ...(map?.inputs ?? [])
  ])
  const names = addresses.flatMap((address) => (ownSteps.includes(address) ? [] : (jobInAddress(address) ?? [])))
  return [...new Set([...after, ...names])]
}
