/** Compares the local environment with the packages that a job gets without `--requirements local`. */
import { realpathSync } from 'node:fs'
import { lockedPackage } from '../../packages/locked.ts'
import { rangeIn, rulesOut } from '../../packages/version-ranges.ts'
import { CUDA_LIBRARY, extrasAndMarker, type ProjectFile, TORCH } from '../declared.ts'
import type { ProgramNeeds } from '../program/imports.ts'
import { packageProvides } from '../program/python-modules.ts'
import { distributionsProviding, publicVersion, withDependencies } from './dependencies.ts'
import { type Distribution, type Distributions, isProject, readDistributions } from './distributions.ts'
import { findEnvironment, type LocalEnvironment } from './environment.ts'
import { otherPlatformOnly } from './platforms.ts'
import { type LocalChoice, missingImports, requirementLinesOf } from './use.ts'

/** Installers and development tools, which a program does not load without importing them. */
const TOOLS =
  /^(setuptools|wheel|uv|build|black|flake8|isort|mypy|pylint|ruff|pre-commit|notebook|(pytest|jupyter|ipy|types-).*)$/

/** The distributions that the program imports or starts, with their dependencies. */
export function usedDistributions(all: Distributions, { outside, commands }: ProgramNeeds): Distribution[] {
  return withDependencies(all, distributionsProviding(all, [...outside, ...commands]))
}

/** The distributions that a program may load without an import of its own, as plugins or optional dependencies. */
export function loadableDistributions(all: Distributions): Distribution[] {
  const installed = [...all.values()]
  const tools = withDependencies(
    all,
    installed.filter(({ name }) => TOOLS.test(name))
  )
  return withDependencies(
    all,
    installed.filter((each) => !tools.includes(each))
  )
}

/** The distributions that the job would lack, or may get in another version or from another source. */
export function differingDistributions(all: Distributions, { file, local }: LocalChoice, dir: string): Distribution[] {
  const lines = requirementLinesOf(file, all, dir)
  const roots = lines.map(({ name, line }) => ({ name, extras: extrasAndMarker(line).extras ?? [] }))
  const reached = withDependencies(all, roots)
  const otherPlatform = otherPlatformOnly(all, new Map())
  return [...all.values()].filter((each) => {
    const { name, version } = each
    if (isProject(each, dir) || CUDA_LIBRARY.test(name)) return false
    if (otherPlatform.has(each) || local?.otherPlatform?.includes(name) === true) return false
    if (isOwnBuild(each)) return !hasSource(file, each)
    const own = lines.flatMap((listed) => (listed.name === name ? listed.line : []))
    if (local?.takes === 'imports' && own.length > 0) return false
    const allowing = own.filter((line) => !rulesOut(line, version) || !rulesOut(line, publicVersion(each)))
    if (own.length > 0 && allowing.length === 0) return true
    if (allowing.some((line) => rangeIn(line).startsWith('=='))) return false
    return reached.includes(each) ? file.preferred?.[name] === undefined : lockedPackage(name)?.version !== version
  })
}

/** The differences that the program is likely to notice, for the job's summary. */
export function localChanges(
  environment: LocalEnvironment,
  choice: LocalChoice,
  dir: string,
  needs: ProgramNeeds
): string[] {
  const all = readDistributions(environment)
  const used = usedDistributions(all, needs)
  const relevant = used.length === 0 && needs.startsUnseen ? loadableDistributions(all) : used
  const differing = differingDistributions(all, choice, dir)
  const declared = withDependencies(all, requirementLinesOf(choice.file, all, dir))
  const replaced = differing.filter(
    (each) => isOwnBuild(each) && (declared.includes(each) || (used.includes(each) && lockedPackage(each.name)))
  )
  const others = differing.filter((each) => relevant.includes(each) && !replaced.includes(each)).map(({ name }) => name)
  const names = `${others.slice(0, 3).join(', ')}${others.length > 3 ? ` and ${others.length - 3} more` : ''}`
  const venv = findEnvironment(dir, {})
  const isShadowed = venv !== undefined && realpathSync(venv.prefix) !== realpathSync(environment.prefix)
  return [
    ...(isShadowed ? [`.venv was not used, since ${environment.label} comes first`] : []),
    ...replaced.map(({ name }) => `the published ${name} instead of your own build (--requirements local sends yours)`),
    ...(venv !== undefined && !isShadowed && others.length > 0
      ? [`.venv was not used for ${names} (--requirements local uses it)`]
      : [])
  ]
}

export function lacksDeclaredImport(environment: LocalEnvironment, file: ProjectFile, needs: ProgramNeeds): boolean {
  return missingImports(readDistributions(environment), needs).some((module) =>
    file.packages.some(({ name }) => packageProvides(name, module))
  )
}

export function isOwnBuild({ name, origin }: Distribution): boolean {
  return origin !== undefined && !TORCH.test(name)
}

/** A clone on this machine is not the repository that the project names, since the user may have edited it. */
function hasSource({ packages }: ProjectFile, { name, origin = {} }: Distribution): boolean {
  return packages.some(
    (each) =>
      (each.name === name ||
        (each.isGuess === true && each.folder !== '.' && !packages.some((other) => other.name === name))) &&
      (origin.path === undefined ? each.origin : each.folder) !== undefined
  )
}
