/**
 * Determines which paths a confined node must be granted for an API request, and for how long. This depends only on the
 * request, never on a response from the untrusted node.
 */
import { existsSync } from 'node:fs'
import { dirname, isAbsolute, resolve } from 'node:path'
import type * as z from 'zod'
import { GrantError, outputGrant } from '../../../core/disk/granted.ts'
import { gitFilesOf } from '../../../files/archive/git-repository.ts'
import { readRequirementsFile } from '../../../lease/environment/packages/requirements-file.ts'
import { takeSendLines } from '../../../lease/environment/packages/supplied.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import type { Grant, RequestedGrant } from '../../../machine/privileged/monitor/grants/grant.ts'
import { baseOf } from '../../../workloads/maps/inputs/grants.ts'
import { NUMBER_RANGE, PIPE_PATH } from '../../../workloads/maps/inputs/sources.ts'
import { BucketLoginSchema, DataAddSchema, DataAdmitSchema } from '../../schema/data.ts'
import { ResultAskSchema, SubmitSchema } from '../../schema/jobs.ts'
import { MapSubmitSchema } from '../../schema/maps.ts'
import { PrivacyCheckSchema } from '../../schema/people.ts'
import { ServiceSubmitSchema } from '../../schema/services.ts'
import { StepsSubmitSchema } from '../../schema/steps.ts'
import { StudySubmitSchema } from '../../schema/studies.ts'
import { check } from '../validate.ts'
import { INSTALLED_IN } from '../../../core/installation.ts'
import { resolveLinks } from '../../../machine/privileged/monitor/grants/paths.ts'
import { uploadRoot } from '../../../files/archive/upload-root.ts'

/** How long grants outlast a job. Its results are listed, copied and used by other jobs long after it ends. */
export const GRANT_RETENTION_MS = 30 * 86_400_000
/** Above this many files, as from a shell glob, their parent directories are granted instead. Each grant is a mount. */
const MAX_SINGLE_FILES = 64

export interface GrantNeeds {
  /** The paths to grant. */
  wanted: RequestedGrant[]
  /**
   * Each grant has an owner, such as a workload, and ends when that owner is released. This is the owner that takes
   * over the grants once the node has accepted the request. Grants marked `isBrief` end with the request.
   */
  heir?: Pick<Grant, 'owner' | 'endsAt'>
}

type DataPaths = Pick<Program['data'][number], 'path' | 'convertedFrom'>
type Program = Pick<z.output<typeof SubmitSchema>, 'data' | 'image' | 'requirements' | 'packages' | 'repository'>

const OWNER_KINDS = { maps: 'map', studies: 'study', steps: 'pipeline', services: 'service', data: 'dataset' }
const CODE_DIRS = ['dist', 'node', 'node_modules', 'proto', 'protocol', 'scripts']
const BUCKET_LOGIN = 'bucket login'

function route<S extends z.ZodType>(schema: S, needs: (body: z.output<S>) => GrantNeeds | Promise<GrantNeeds>) {
  return async (body: unknown): Promise<GrantNeeds> => await needs(check(schema, body))
}

export const GRANTS_BY_ROUTE: Readonly<Record<string, (body: unknown) => Promise<GrantNeeds>>> = {
  'POST /v1/jobs': route(SubmitSchema, async (job) => {
    const { source, output, needs } = job
    const sourceGrants =
      'dir' in source
        ? await folderGrants(uploadRoot(source.dir, job), ...source.alsoFrom)
        : forRequestOnly(readGrants(source.archive))
    const wanted = [...sourceGrants, ...forRequestOnly(await environmentGrants(job)), ...dataGrants(job)]
    if (job.dryRun) return { wanted }
    wanted.push(job.reserveOutput === true ? { path: dirname(output), access: 'write' } : writeGrant(output))
    return { wanted, heir: jobsOwner(needs.termMs + (job.waitMs ?? 0)) }
  }),
  'POST /v1/jobs/:job/result': route(ResultAskSchema, ({ output }) => ({
    wanted: output === undefined ? [] : [writeGrant(output)],
    heir: jobsOwner(0)
  })),
  'POST /v1/maps': route(MapSubmitSchema, async (map) =>
    ownedByName('maps', map, [...(await workloadGrants(map)), ...inputGrants(map), writeGrant(map.output)])
  ),
  'POST /v1/studies': route(StudySubmitSchema, async (study) =>
    ownedByName('studies', study, [...(await workloadGrants(study)), writeGrant(study.output)])
  ),
  'POST /v1/steps': route(StepsSubmitSchema, async (pipeline) => {
    const wanted = [writeGrant(pipeline.output), ...forRequestOnly(readGrants(pipeline.file))]
    for (const step of pipeline.steps)
      wanted.push(...(await workloadGrants(step)), ...(step.map ? inputGrants(step.map) : []))
    return ownedByName('steps', pipeline, wanted)
  }),
  'POST /v1/services': route(ServiceSubmitSchema, async ({ tuning, ...service }) => {
    const tuningGrants =
      tuning === undefined ? [] : [...(await workloadGrants({ ...tuning, dir: '' })), ...readGrants(tuning.program)]
    return ownedByName('services', service, [...(await workloadGrants(service)), ...tuningGrants])
  }),
  'POST /v1/data': route(DataAddSchema, (set) => ownedByName('data', set, readGrants(set.path))),
  'POST /v1/data/admit': route(DataAdmitSchema, ({ path, morePaths = [] }) => ({
    wanted: forRequestOnly(fileGrants([path, ...morePaths].map(nearestExisting)))
  })),
  'POST /v1/privacy/check': route(PrivacyCheckSchema, (body) => ({
    wanted: forRequestOnly(body.jobs.flatMap((job) => [...dataGrants(job), ...inputGrants(job)]))
  })),
  'PUT /v1/data/buckets/login': route(BucketLoginSchema, ({ caBundle }) => ({
    wanted: readGrants(caBundle),
    heir: { owner: BUCKET_LOGIN }
  }))
}

/** Returns the owner whose grants are released by a DELETE of this API path. */
export function grantOwnerAt(path: string): string | undefined {
  if (path === '/v1/data/buckets/login') return BUCKET_LOGIN
  const [, , kind = '', name = ''] = path.split('/')
  return Object.hasOwn(OWNER_KINDS, kind) ? ownerNamed(kind as keyof typeof OWNER_KINDS, name) : undefined
}

/** Grants for directories that are uploaded, and for the git files that determine what is excluded. */
export async function folderGrants(...folders: string[]): Promise<RequestedGrant[]> {
  const grants = folders.flatMap(readGrants)
  const gitFiles = await Promise.all(grants.map(async ({ path }) => await gitFilesOf(path)))
  return forRequestOnly([...grants, ...gitFiles.flat().map((file) => ({ ...file, access: 'read' as const }))])
}

async function workloadGrants({ job, dir, alsoFrom = [] }: { job: Program; dir: string; alsoFrom?: string[] }) {
  return [
    ...(await folderGrants(uploadRoot(dir, job), ...alsoFrom)),
    ...(await environmentGrants(job)),
    ...dataGrants(job)
  ]
}

async function environmentGrants({ requirements, packages, repository }: Program): Promise<RequestedGrant[]> {
  const sentFolders = takeSendLines(packages?.text).sent.map(({ folder }) => folder)
  const wanted = [requirements, repository?.stateFile, repository?.historyFile, ...sentFolders].flatMap(readGrants)
  if (requirements !== undefined)
    await readRequirementsFile(requirements, (path, namedIn) => wanted.push({ path, access: 'read', namedIn }))
  return wanted
}

function dataGrants({ data, image }: { data: DataPaths[]; image?: string | undefined }): RequestedGrant[] {
  // The node copies a converted file immediately, and checks the original against the dataset privacy rules.
  const datasetGrants = ({ path, convertedFrom }: DataPaths): RequestedGrant[] =>
    convertedFrom === undefined ? readGrants(path) : [...forRequestOnly(readGrants(path)), ...readGrants(convertedFrom)]
  return [...readGrants(image), ...data.flatMap(datasetGrants)]
}

function inputGrants({ inputs, from }: { inputs: string[]; from: string }): RequestedGrant[] {
  const pathFor = (word: string): string => {
    if (existsSync(resolve(from, word))) return resolve(from, word)
    // The node must see the directory to verify that a plain word is not a file name.
    return word.includes('/') ? baseOf(word, from) : from
  }
  return fileGrants(inputs.filter((word) => !NUMBER_RANGE.test(word) && !PIPE_PATH.test(word)).map(pathFor))
}

/**
 * Read grants for files. While there are too many, the deepest directories that cover several paths replace those
 * paths.
 */
export function fileGrants(filePaths: string[]): RequestedGrant[] {
  const paths = new Set(filePaths)
  for (let depth = filePaths.reduce((most, path) => Math.max(most, path.split('/').length), 0); depth > 1; depth--) {
    const groups = Map.groupBy(paths, (path) => path.split('/', depth).join('/'))
    for (const [folder, covered] of [...groups].sort((a, b) => b[1].length - a[1].length)) {
      if (paths.size <= MAX_SINGLE_FILES || covered.length === 1) break
      for (const path of covered) paths.delete(path)
      paths.add(folder)
    }
  }
  return [...paths].flatMap(readGrants)
}

function nearestExisting(path: string): string {
  return existsSync(path) ? path : nearestExisting(dirname(path))
}

/** Returns no grant for a URL, or for the name of a model or an image. */
function readGrants(path = ''): RequestedGrant[] {
  return isAbsolute(path) ? [{ path, access: 'read' }] : []
}

function writeGrant(output: string): RequestedGrant {
  const { path } = resolveLinks(output)
  // Check this here, because the monitor knows only the copy of the code that it runs from, not the installation.
  if (isWithin(INSTALLED_IN, path) || CODE_DIRS.some((name) => isWithin(path, resolve(INSTALLED_IN, name))))
    throw new GrantError(`a confined node cannot write to Swarm's own code in ${path}: choose another --output`)
  return { path: outputGrant(output), access: 'write' }
}

function forRequestOnly(wanted: RequestedGrant[]): RequestedGrant[] {
  return wanted.map((one) => ({ ...one, isBrief: true }))
}

export function jobsOwner(termMs: number): NonNullable<GrantNeeds['heir']> {
  return { owner: 'jobs', endsAt: Date.now() + termMs + GRANT_RETENTION_MS }
}

function ownedByName(kind: keyof typeof OWNER_KINDS, { name }: { name: string }, wanted: RequestedGrant[]): GrantNeeds {
  return { wanted, heir: { owner: ownerNamed(kind, name) } }
}

export function ownerNamed(kind: keyof typeof OWNER_KINDS, name: string): string {
  return `${OWNER_KINDS[kind]} ${name}`
}
