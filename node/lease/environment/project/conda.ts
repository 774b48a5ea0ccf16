/**
 * Reads `environment.yml` for providers without conda-forge. Conda package names are mapped to PyPI names, and
 * non-Python packages are omitted.
 */
import { dirname, resolve } from 'node:path'
import { parse } from 'yaml'
import * as z from 'zod'
import { ownValue } from '../../../../protocol/own-value.ts'
import { readTextFile } from '../../../core/disk/text-file.ts'
import { readRequirementsFile } from '../packages/requirements-file.ts'
import { logicalLines, normalName } from '../packages/requirements.ts'
import type { DeclaredPackage, ProjectFile } from './declared.ts'
import type { DependencySelection } from './extras.ts'
import { pythonWithin } from './platforms.ts'
import { readPipLines } from './pip-lines.ts'
import { packageProvides } from './program/python-modules.ts'
import { parseDependencyLine } from './requirement.ts'

/** Resolves micromamba's selectors, such as `- sel(win): pywin32`, for Linux. */
export function resolveSelectors(dependencies: unknown): unknown {
  if (!Array.isArray(dependencies)) return dependencies
  return dependencies.flatMap((each) => {
    const key = Object.keys(each ?? {}).join()
    if (/^sel\((win|osx)\)$/.test(key)) return []
    return /^sel\((linux|unix)\)$/.test(key) ? each[key] : [each]
  })
}

const Environment = z.looseObject({
  channels: z.array(z.string()).nullish(),
  dependencies: z
    .preprocess(resolveSelectors, z.array(z.union([z.string(), z.looseObject({ pip: z.array(z.string()).nullish() })])))
    .nullish()
})

/** The PyPI names of conda packages whose names differ. */
const PYPI_NAMES: Readonly<Record<string, string>> = Object.freeze({
  'dask-core': 'dask',
  'matplotlib-base': 'matplotlib',
  'msgpack-python': 'msgpack',
  opencv: 'opencv-python-headless',
  'py-opencv': 'opencv-python-headless',
  'py-xgboost': 'xgboost',
  pytables: 'tables',
  pytorch: 'torch',
  'pytorch-cpu': 'torch',
  'pytorch-gpu': 'torch',
  'ray-all': 'ray',
  'ray-core': 'ray',
  'ray-default': 'ray',
  'seaborn-base': 'seaborn',
  'tensorflow-cpu': 'tensorflow',
  'tensorflow-gpu': 'tensorflow'
})

/** Matches conda packages that are not on PyPI: system libraries, compilers and other languages. */
const NON_PYTHON_PACKAGES =
  /^(_.*|lib(?!rosa$|cst$).*|python_abi|ca-certificates|openssl|ncurses|readline|sqlite|tk|xz|zlib|zstd|bzip2|lz4-c|ld_impl.*|gcc.*|gxx.*|gfortran.*|binutils.*|clang.*|make|cmake|sysroot.*|kernel-headers.*|cuda.*|cudatoolkit.*|cudnn|nccl|pytorch-cuda|pytorch-mutex|cpuonly|mkl.*|blas.*|openblas|intel-openmp|llvm-openmp|tbb|ffmpeg|x264|openh264|gmp|mpfr|gnutls|nettle|lame|jpeg|openjpeg|freetype|fontconfig|giflib|lcms2|lerc|icu|expat|glib|gettext|git|git-lfs|curl|wget|nodejs|r-.*|conda|mamba|pthread-stubs|xorg-.*|yaml|snappy|re2|aws-.*|krb5|c-ares|brotli.*|pcre2?|libstdcxx.*|openmpi|mpich|mpi|hdf5|netcdf4?-c|proj|geos|eigen|boost.*|numpy-base|tzdata)$/

/** Nearly every file lists these only for conda itself, so they are included only if the program uses them. */
const INSTALLERS = /^(pip|setuptools|wheel)$/

/**
 * Channels whose package names mean the same as on PyPI. In any other channel, a name can refer to a different package.
 */
export const PUBLIC_CHANNEL =
  /^(https:\/\/[^@]*\/(?=conda-forge|pkgs\/|pytorch|bioconda))?(conda-forge|(no)?defaults|anaconda|main|pkgs|r|pytorch(3d|-nightly)?|nvidia|bioconda|huggingface|pyg|rapidsai|intel|fastai|fastchan|xformers|dglteam|plotly|fvcore|iopath)(\/.*)?$/

export async function readEnvironmentYml(path: string, wanted: DependencySelection): Promise<ProjectFile> {
  const { channels, dependencies } = Environment.parse(parse(readTextFile(path)) ?? {})
  const dir = dirname(path)
  const packages: DeclaredPackage[] = []
  const pip: string[] = []
  const programs: string[] = []
  let python: string | undefined
  for (const each of dependencies ?? []) {
    if (typeof each !== 'string') {
      for (const line of each.pip ?? []) pip.push(await expandInclude(line, dir))
      continue
    }
    const found = parseCondaSpec(each)
    if (found === undefined) continue
    const name = ownValue(PYPI_NAMES, found.name) ?? normalName(found.name)
    const sourceChannels = /^(.*)::/.exec(each)?.slice(1) ?? channels ?? []
    if (INSTALLERS.test(name) && !wanted.uses.some((use) => packageProvides(name, use))) continue
    if (found.name === 'python') python = pythonWithin(found.version)
    else if (NON_PYTHON_PACKAGES.test(found.name))
      programs.push(...(COMMAND_LINE_TOOLS.test(found.name) ? [found.name] : []))
    else if (sourceChannels.every((channel) => PUBLIC_CHANNEL.test(channel)))
      packages.push(...parseDependencyLine(`${name}${found.version}`, dir))
    else packages.push({ name, line: '', problem: 'it may come from a custom conda channel' })
  }
  const file = await readPipLines(pip.join('\n'), dir, wanted)
  return { ...file, packages: [...packages, ...file.packages], programs, python }
}

/** The range of Python versions in the file. */
export function condaPython(path: string): string | undefined {
  const { dependencies } = Environment.parse(parse(readTextFile(path)) ?? {})
  const found = dependencies?.map((each) => (typeof each === 'string' ? parseCondaSpec(each) : undefined))
  return found?.find((each) => each?.name === 'python')?.version
}

/** Returns the text of the requirements or constraints file that a line includes, or else the line itself. */
export async function expandInclude(line: string, dir: string): Promise<string> {
  const [, option, file] = /^(-r|--requirement|-c|--constraint)[\s=]*(?:file:)?(\S+)/.exec(line) ?? []
  if (file === undefined) return line
  const text = await readRequirementsFile(resolve(dir, file))
  if (option === '-r' || option === '--requirement') return text
  return logicalLines(text)
    .map((each) => each.text.replace(/^(-c )?/, '-c '))
    .join('\n')
}

/** Matches command-line tools that a job's program may call, and would then find missing. */
const COMMAND_LINE_TOOLS =
  /^(ffmpeg|git|git-lfs|nodejs|cmake|make|gcc.*|gxx.*|gfortran.*|openmpi|mpich|curl|wget|r-.*)$/

/** `conda-forge::numpy=1.26=py311h64a7726_0` is `numpy` with `==1.26.*`, and a full export keeps `==1.26.4`. */
function parseCondaSpec(text: string): { name: string; version: string } | undefined {
  const bare = text
    .replace(/^.*::/, '')
    .replace(/\[.*\]$/, '')
    .trim()
  const [, name = '', rest = ''] = /^([\w.-]+)\s*(.*)$/.exec(bare) ?? []
  if (name === '') return undefined
  const spec = rest.trim()
  if (spec === '' || spec === '*' || spec.includes('|')) return { name: name.toLowerCase(), version: '' }
  const [, operator = '', version = '', build] = /^(={0,2})\s*([\w.*+!]+)(?:[=\s]\s*(\S+))?$/.exec(spec) ?? []
  if (version === '') return { name: name.toLowerCase(), version: spec.replaceAll(' ', '') }
  const isExact = operator === '==' || build !== undefined || version.endsWith('*')
  return { name: name.toLowerCase(), version: isExact ? `==${version}` : `==${version}.*` }
}
