/**
 * Reads `environment.yml` for providers that install it from conda-forge. For other providers, `project/conda.ts` finds
 * equivalent wheels.
 */
import { existsSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { parse } from 'yaml'
import * as z from 'zod'
import { readTextFile } from '../../../core/disk/text-file.ts'
import { type Additions, withAdditions } from '../project/added-packages.ts'
import { condaPython, PUBLIC_CHANNEL, resolveSelectors, expandInclude } from '../project/conda.ts'
import { type DeclaredPackage, MAIN_DEPENDENCIES_ONLY } from '../project/declared.ts'
import { pythonWithin } from '../project/platforms.ts'
import { programNeeds } from '../project/program/imports.ts'
import { listCode } from '../../../files/project/listing.ts'
import { readPipLines } from '../project/pip-lines.ts'
import { CondaSpec, isTooLarge, MAX_SPEC_BYTES, specName } from './spec.ts'

/**
 * Treats empty and null values as absent. YAML's failsafe schema keeps `1.10` as a string, but also parses a key
 * without a value as ''.
 */
function optional<T>(schema: z.ZodType<T>): z.ZodType<T | undefined> {
  return z
    .preprocess((value) => (['', '~', 'null'].includes(value as string) ? undefined : value), schema.optional())
    .optional()
}

const Environment = z.object({
  name: optional(z.string()),
  channels: optional(z.array(z.string())),
  dependencies: optional(
    z.preprocess(
      resolveSelectors,
      z.array(z.union([z.string(), z.strictObject({ pip: optional(z.array(z.string())) })]))
    )
  ),
  variables: optional(CondaSpec.shape.variables)
})

const CONDA_FORGE = /^(https:\/\/[^@]*\/)?conda-forge(\/(linux-64|linux-aarch64|noarch)?)?$/
/**
 * Matches a spec that names its channel: `bioconda::samtools`, `samtools[channel=bioconda]`, or the URL of a package.
 */
const EXPLICIT_CHANNEL = /^(.*)::|\b(?:channel|url)\s*=\s*["']?([^"',\]]+)|^(.*)\//
const BINARY_OPTION = /^--(?:(?:no|only)-binary[ =]+\S+|prefer-binary)/gm

export interface CondaOptions extends Pick<Additions, 'added'>, Pick<CondaSpec, 'isRequired'> {
  /** The directory that is uploaded, or ''. */
  dir: string
  /** Paths in `dir` that are not uploaded. */
  without: readonly string[]
  command: readonly string[]
}

/** @throws Error with the reason why conda-forge cannot provide the environment */
export async function readCondaProject(
  path: string,
  options: CondaOptions
): Promise<{ spec: CondaSpec; python: string | undefined }> {
  const { data, error } = Environment.safeParse(parse(readTextFile(path), { schema: 'failsafe' }) || {})
  if (data === undefined) throw new Error(`it has an unexpected format at '${error.issues[0]?.path.join('.')}'`)
  const { channels = ['defaults'], dependencies = [], variables = {} } = data
  const condaSpecs = dependencies.filter((each) => typeof each === 'string')
  const replaced = channels.filter((channel) => channel !== 'nodefaults' && !CONDA_FORGE.test(channel))
  checkChannels([
    ...replaced.filter((channel) => !PUBLIC_CHANNEL.test(channel)),
    ...condaSpecs.flatMap((spec) => EXPLICIT_CHANNEL.exec(spec)?.slice(1).find(Boolean) ?? [])
  ])
  const specs = condaSpecs.map((spec) => spec.replace(/^.*::/, '').trim())
  const pipSection = dependencies.flatMap((each) => (typeof each === 'string' ? [] : (each.pip ?? [])))
  const pip = await pipLines(pipSection, dirname(path), options)
  if (pip.length > 0 && !specs.map(specName).includes('pip')) specs.push('pip')
  if (specs.length === 0) throw new Error('it lists no dependencies')
  const { dir, command, without, isRequired } = options
  const usesRay =
    dir !== '' && (await programNeeds(dir, command, async () => await listCode(dir, without))).firmImports.has('ray')
  const spec = { name: data.name, specs, pip, variables, replaced: replaced.map(channelName), usesRay, isRequired }
  if (isTooLarge(spec)) throw new Error(`it has more than ${MAX_SPEC_BYTES} bytes, with the files that it includes`)
  return { spec, python: pythonWithin(condaPython(path)) }
}

/** @throws Error if any channel is not conda-forge */
export function checkChannels(channels: readonly string[]): void {
  const unsupported = channels.filter((channel) => !CONDA_FORGE.test(channel))
  if (unsupported.length > 0)
    throw new Error(
      `it needs the channel ${[...new Set(unsupported.map(channelName))].join(', ')}, and providers have only conda-forge`
    )
}

/** Removes credentials from a channel's URL, which can contain a password or a token. */
function channelName(channel: string): string {
  return channel.replace(/\/\/.*@/, '//').replace(/\/t\/[^/]+|\?.*/g, '')
}

/**
 * Converts the file's `pip` section, plus the packages of `--with`, into requirements lines. Throws if pip cannot
 * install one of them inside a conda environment.
 */
export async function pipLines(
  pipSection: readonly string[],
  folder: string,
  options: CondaOptions
): Promise<string[]> {
  const text = (await Promise.all(pipSection.map(async (line) => await expandInclude(line, folder)))).join('\n')
  const parsed = await readPipLines(text, folder, MAIN_DEPENDENCIES_ONLY, { isForPip: true })
  // The file's paths are relative to its own directory, while those of `--with` are relative to the working directory.
  for (const each of parsed.packages) if (each.folder !== undefined) each.folder = resolve(folder, each.folder)
  const file = await withAdditions(parsed, options.dir, { added: options.added, isForPip: true })
  const packages = file.packages.filter(({ name }) => name !== 'swarm-client')
  const wanted = new Set(packages.map((each) => pipLine(each, options.dir)))
  return wanted.size === 0 ? [] : [...wanted, ...file.options, ...(text.match(BINARY_OPTION) ?? [])]
}

/**
 * Returns a package's requirement line. `problem` is set for a package that does not come from an index; it is accepted
 * only if it is a path inside the working directory.
 */
function pipLine(
  { name, line, folder, origin = {}, problem, indexes = {}, isMention }: DeclaredPackage,
  dir: string
): string {
  const refusal = (why: string): Error => new Error(`pip cannot get ${name} inside a conda environment (${why})`)
  // This applies to local packages too, whose dependencies may be on that index.
  if (Object.keys(indexes).length > 0) throw refusal('it uses another index')
  if (problem === undefined) return line
  const { subdirectory = '', extras = [], marker } = origin
  const path = folder === undefined || isMention === true ? '..' : relative(dir, resolve(dir, folder, subdirectory))
  if (path.startsWith('..') || !existsSync(join(dir, path))) throw refusal(problem)
  const target = `./${path}${extras.length > 0 ? `[${extras.join(',')}]` : ''}`
  // pip takes no marker after `-e`.
  if (marker !== undefined) return `${target} ; ${marker}`
  return /\.(whl|zip|tar\.\w+|tgz)$/.test(path) ? target : `-e ${JSON.stringify(target)}`
}
