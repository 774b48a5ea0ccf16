/** What a confined node must see for a request, and for how long. It depends on the request alone, never on an answer. */
import { existsSync } from 'node:fs'
import { dirname, isAbsolute, resolve } from 'node:path'
import type * as z from 'zod'
import { GrantError, outputGrant } from '../../../core/disk/granted.ts'
import { gitFilesOf } from '../../../files/archive/git-repository.ts'
import { readRequirementsFile } from '../../../lease/environment/packages/requirements-file.ts'
import { takeSendLines } from '../../../lease/environment/packages/supplied.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import type { Grant, Wanted } from '../../../machine/privileged/monitor/grants/grant.ts'
import { baseOf } from '../../../workloads/maps/inputs/grants.ts'
import { NUMBERS, STREAM } from '../../../workloads/maps/inputs/sources.ts'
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

/** A job's results are listed, copied and used by other jobs long after its end. */
export const AFTER_JOB_MS = 30 * 86_400_000
/** With more files, as from a shell's `*`, directories above them are granted. Each grant is a mount. */
const MAX_SINGLE_FILES = 64

export interface Needs {
  wanted: Wanted[]
  /** Who keeps the grants that are not brief, once the node has accepted the request. */
  heir?: Pick<Grant, 'owner' | 'endsAt'>
}

type DataPaths = Pick<Program['data'][number], 'path' | 'convertedFrom'>
type Program = Pick<z.output<typeof SubmitSchema>, 'data' | 'image' | 'requirements' | 'packages'>

const NOUNS = { maps: 'map', studies: 'study', steps: 'pipeline', services: 'service', data: 'dataset' }
const CODE = ['dist', 'node', 'node_modules', 'proto', 'protocol', 'scripts']
const BUCKET_LOGIN = 'bucket login'

function route<S extends z.ZodType>(schema: S, needs: (body: z.output<S>) => Needs | Promise<Needs>) {
  return async (body: unknown): Promise<Needs> => await needs(check(schema, body))
}

export const NEEDS: Readonly<Record<string, (body: unknown) => Promise<Needs>>> = {
  'POST /v1/jobs': route(SubmitSchema, async (job) => {
    const { source, output, needs } = job
    const packed = 'dir' in source ? await ofFolders(source.dir, ...source.alsoFrom) : brief(read(source.archive))
    const wanted = [...packed, ...brief(await ofEnvironment(job)), ...ofData(job)]
    if (job.dryRun) return { wanted }
    wanted.push(job.reserveOutput === true ? { path: dirname(output), access: 'write' } : write(output))
    return { wanted, heir: jobs(needs.termMs + (job.waitMs ?? 0)) }
  }),
  'POST /v1/jobs/:job/result': route(ResultAskSchema, ({ output }) => ({
    wanted: output === undefined ? [] : [write(output)],
    heir: jobs(0)
  })),
  'POST /v1/maps': route(MapSubmitSchema, async (map) =>
    named('maps', map, [...(await ofWorkload(map)), ...ofInputs(map), write(map.output)])
  ),
  'POST /v1/studies': route(StudySubmitSchema, async (study) =>
    named('studies', study, [...(await ofWorkload(study)), write(study.output)])
  ),
  'POST /v1/steps': route(StepsSubmitSchema, async (pipeline) => {
    const wanted = [write(pipeline.output), ...brief(read(pipeline.file))]
    for (const step of pipeline.steps) wanted.push(...(await ofWorkload(step)), ...(step.map ? ofInputs(step.map) : []))
    return named('steps', pipeline, wanted)
  }),
  'POST /v1/services': route(ServiceSubmitSchema, async ({ tuning, ...service }) => {
    const tuned = tuning === undefined ? [] : [...(await ofWorkload({ ...tuning, dir: '' })), ...read(tuning.program)]
    return named('services', service, [...(await ofWorkload(service)), ...tuned])
  }),
  'POST /v1/data': route(DataAddSchema, (set) => named('data', set, read(set.path))),
  'POST /v1/data/admit': route(DataAdmitSchema, ({ path, morePaths = [] }) => ({
    wanted: brief(ofFiles([path, ...morePaths].map(nearestExisting)))
  })),
  'POST /v1/privacy/check': route(PrivacyCheckSchema, (asked) => ({
    wanted: brief(asked.jobs.flatMap((job) => [...ofData(job), ...ofInputs(job)]))
  })),
  'PUT /v1/data/buckets/login': route(BucketLoginSchema, ({ caBundle }) => ({
    wanted: read(caBundle),
    heir: { owner: BUCKET_LOGIN }
  }))
}

/** The owner whose grants end with a DELETE of this path. */
export function ownerAt(path: string): string | undefined {
  if (path === '/v1/data/buckets/login') return BUCKET_LOGIN
  const [, , kind = '', name = ''] = path.split('/')
  return Object.hasOwn(NOUNS, kind) ? `${NOUNS[kind as keyof typeof NOUNS]} ${name}` : undefined
}

/** Directories that are packed, with the files from which git knows what must stay here. */
export async function ofFolders(...folders: string[]): Promise<Wanted[]> {
  const own = folders.flatMap(read)
  const ofGit = await Promise.all(own.map(async ({ path }) => await gitFilesOf(path)))
  return brief([...own, ...ofGit.flat().map((file) => ({ ...file, access: 'read' as const }))])
}

async function ofWorkload({ job, dir, alsoFrom = [] }: { job: Program; dir: string; alsoFrom?: string[] }) {
  return [...(await ofFolders(dir, ...alsoFrom)), ...(await ofEnvironment(job)), ...ofData(job)]
}

async function ofEnvironment({ requirements, packages }: Program): Promise<Wanted[]> {
  const wanted = [requirements, ...takeSendLines(packages?.text).sent.map(({ folder }) => folder)].flatMap(read)
  if (requirements !== undefined)
    await readRequirementsFile(requirements, (path, namedIn) => wanted.push({ path, access: 'read', namedIn }))
  return wanted
}

function ofData({ data, image }: { data: DataPaths[]; image?: string | undefined }): Wanted[] {
  // The node copies a converted file at once, and checks the original against the rules of datasets.
  const ofSet = ({ path, convertedFrom }: DataPaths): Wanted[] =>
    convertedFrom === undefined ? read(path) : [...brief(read(path)), ...read(convertedFrom)]
  return [...read(image), ...data.flatMap(ofSet)]
}

function ofInputs({ inputs, from }: { inputs: string[]; from: string }): Wanted[] {
  const placeOf = (word: string): string => {
    if (existsSync(resolve(from, word))) return resolve(from, word)
    // The node has to see that a plain word is no file.
    return word.includes('/') ? baseOf(word, from) : from
  }
  return ofFiles(inputs.filter((word) => !NUMBERS.test(word) && !STREAM.test(word)).map(placeOf))
}

/** While there are too many, the deepest directory that covers several paths takes their place. */
function ofFiles(named: string[]): Wanted[] {
  const paths = new Set(named)
  for (let depth = named.reduce((most, path) => Math.max(most, path.split('/').length), 0); depth > 1; depth--) {
    const groups = Map.groupBy(paths, (path) => path.split('/', depth).join('/'))
    for (const [folder, covered] of [...groups].sort((a, b) => b[1].length - a[1].length)) {
      if (paths.size <= MAX_SINGLE_FILES || covered.length === 1) break
      for (const path of covered) paths.delete(path)
      paths.add(folder)
    }
  }
  return [...paths].flatMap(read)
}

function nearestExisting(path: string): string {
  return existsSync(path) ? path : nearestExisting(dirname(path))
}

/** Nothing for a URL, or for the name of a model or an image. */
function read(path = ''): Wanted[] {
  return isAbsolute(path) ? [{ path, access: 'read' }] : []
}

function write(output: string): Wanted {
  const { path } = resolveLinks(output)
  // The monitor knows only the copy that it runs from.
  if (isWithin(INSTALLED_IN, path) || CODE.some((name) => isWithin(path, resolve(INSTALLED_IN, name))))
    throw new GrantError(`a confined node cannot write to Swarm's own code in ${path}: choose another --output`)
  return { path: outputGrant(output), access: 'write' }
}

function brief(wanted: Wanted[]): Wanted[] {
  return wanted.map((one) => ({ ...one, isBrief: true }))
}

function jobs(termMs: number): NonNullable<Needs['heir']> {
  return { owner: 'jobs', endsAt: Date.now() + termMs + AFTER_JOB_MS }
}

function named(kind: keyof typeof NOUNS, { name }: { name: string }, wanted: Wanted[]): Needs {
  return { wanted, heir: { owner: `${NOUNS[kind]} ${name}` } }
}
