/** Checks that providers can install a `pixi.lock` as written. They read it from the upload, see `_swarm_conda/pixi.py`. */
import { existsSync } from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { parse } from 'yaml'
import * as z from 'zod'
import { readTextFile } from '../../../core/disk/text-file.ts'
import { listFiles } from '../../../files/project/listing.ts'
import { pytorchOptions } from '../project/declared.ts'
import { programNeeds } from '../project/program/imports.ts'
import { type CondaOptions, checkChannels, pipLines } from './project.ts'
import type { CondaSpec } from './spec.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'

const LOCK_VERSIONS = ['4', '5', '6', '7']
const SUBDIRS = ['linux-64', 'linux-aarch64']
const CONDA_FILE = /^(.*)\/[^/]+\/[^/]+\.(?:conda|tar\.bz2)$/
/** Also matches PyPI mirrors, which use the same paths. */
const PYPI_FILE = /^https?:.*\/[\da-f]{2}\/[\da-f]{2}\/[\da-f]{60}\/[^/]+$/

const optionalString = z.string().optional()
/** Before version 6, the list of all packages has `url` or `path` in place of `pypi`. */
const Package = z.object({
  conda: optionalString,
  conda_source: optionalString,
  pypi: optionalString,
  url: optionalString,
  path: optionalString,
  name: optionalString,
  sha256: optionalString
})
type Package = z.infer<typeof Package>
const Lock = z.object({
  version: z.enum(LOCK_VERSIONS),
  platforms: z.array(z.object({ name: z.string(), subdir: optionalString })).default([]),
  environments: z.object({ default: z.object({ packages: z.record(z.string(), z.array(Package)) }) }),
  packages: z.array(Package)
})

/**
 * @param options `python` is the version of `--python`, or ''
 * @throws Error with the reason why the default environment cannot be installed as written
 */
export async function readPixiLock(path: string, options: CondaOptions & { python: string }): Promise<CondaSpec> {
  const { dir, command, without, isRequired } = options
  const root = dirname(path)
  const manifest = ['pixi.toml', 'pyproject.toml'].map((name) => join(root, name)).find(existsSync)
  if (manifest === undefined) throw new Error('it has no pixi.toml or pyproject.toml beside it')
  if (dir === '' || !isWithin(resolve(path), resolve(dir))) throw new Error('it is outside the working directory')
  const files = await listFiles(dir, without)
  const isUploaded = (target: string): boolean => files.some((file) => isWithin(resolve(dir, file), target))
  for (const file of [path, manifest].map((each) => relative(dir, each)))
    if (!files.includes(file)) throw new Error(`${file} is not uploaded; add !${file} to .swarmignore`)

  const packages = linuxPackages(path)
  const condaUrls = packages.flatMap((each) => each.conda ?? each.conda_source ?? [])
  const sourcePackage = condaUrls.find((url) => !CONDA_FILE.test(url))
  if (sourcePackage !== undefined)
    throw new Error(`only pixi can build the conda package ${sourcePackage.replace(/\/\/.*@/, '//')}`)
  checkChannels(condaUrls.map((url) => url.replace(CONDA_FILE, '$1')))
  const indexOptions = packages.flatMap(({ pypi, name, sha256 }) => {
    if (pypi === undefined) return []
    if (!pypi.includes('://')) {
      const target = resolve(root, pypi)
      if (isWithin(target, resolve(dir)) && isUploaded(target)) return []
      throw new Error(`${name} is in ${pypi}, which is not uploaded`)
    }
    const index = pytorchOptions(dirname(pypi).replace('//download-r2.', '//download.'))
    if (index.length === 0 && !PYPI_FILE.test(pypi)) throw new Error(`${name} comes from git, a URL or a private index`)
    if (sha256 === undefined) throw new Error(`it has no SHA-256 hash for ${name}`)
    return index
  })

  const [python] = condaUrls.flatMap((url) => /^python-(\d+\.\d+)\./.exec(basename(url))?.[1] ?? [])
  if (options.python !== '' && python !== undefined && options.python !== python)
    throw new Error(`it has Python ${python}, and --python asks for ${options.python}`)
  const addedPipLines = await pipLines([], root, options)
  if (addedPipLines.length > 0 && python === undefined) throw new Error('it has no Python for the packages of --with')
  return {
    lock: { path: relative(dir, path), python },
    // Unused with `lock`. Reruns compare it, so another value would repeat finished maps and steps.
    specs: ['pixi.lock <0,>0'],
    pip: [...new Set([...addedPipLines, ...indexOptions])],
    variables: {},
    replaced: [],
    usesRay: (await programNeeds(dir, command, async () => files)).firmImports.has('ray'),
    isRequired
  }
}

function linuxPackages(path: string): Package[] {
  const { data, error } = Lock.safeParse(parse(readTextFile(path), { schema: 'failsafe' }))
  if (data === undefined) throw new Error(`it has an unexpected format at '${error.issues[0]?.path.join('.')}'`)
  const linux = Object.entries(data.environments.default.packages).filter(([platform]) =>
    SUBDIRS.includes(data.platforms.find(({ name }) => name === platform)?.subdir ?? platform)
  )
  if (linux.length === 0)
    throw new Error('its default environment has no packages for Linux; run `pixi workspace platform add linux-64`')
  const details = new Map(data.packages.map((each) => [each.pypi ?? each.url ?? each.path, each]))
  return linux.flatMap(([, listed]) => listed.map((each) => ({ ...details.get(each.pypi ?? ''), ...each })))
}
