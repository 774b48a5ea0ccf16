/** Chooses which of a project's extras and dependency groups to install. */
import { requirementsError } from '../errors.ts'
import { normalName } from '../packages/requirements.ts'
import { packageProvides } from './program/python-modules.ts'

/** Most development extras list setuptools or pip, so importing these modules selects no extra. */
const INSTALLER_MODULES = /^(distutils|pip|pkg_resources|setuptools)$/

/** Extras and groups with such names are mutually exclusive, even in projects whose tool cannot declare a conflict. */
const HARDWARE_VARIANT = /(^|[-_])(cpu|gpu|tpu|xpu|cu\d+|cuda\d*|rocm\d*)($|[-_])/

/** The extras, groups and modules that the user and the program request. */
export interface DependencySelection {
  extras: readonly string[]
  groups: readonly string[]
  /** The modules and commands that the program's own code uses, and that providers lack. */
  uses: readonly string[]
  runner?: Runner | undefined
  /** The user's environment variables, with which uv is run on its project files. */
  env?: NodeJS.ProcessEnv | undefined
}

/** The tool that prefixes the user's command, as in `uv run --no-dev`. */
export interface Runner {
  tool: string
  switches: string[]
}

/** An extra or a group. */
export interface PackageSet {
  kind: 'extra' | 'group'
  name: string
  /** The packages that it lists directly. */
  direct: readonly string[]
  /** All packages that it installs, as far as they are known. */
  all: ReadonlySet<string>
  /** The labels of the extras and groups that cannot be installed with it. */
  conflicts?: readonly string[]
}

/**
 * Returns the requested extras and groups, plus the smallest one that provides each import that is still missing.
 * @param main the packages that are always installed
 * @throws LayerError requirements, if the project lacks a requested one, or the choice is ambiguous
 */
export function chooseSets<S extends PackageSet>(
  sets: readonly S[],
  main: ReadonlySet<string>,
  wanted: DependencySelection
): S[] {
  const requested = [
    ...wanted.extras.map((name) => requireSet(sets, 'extra', name)),
    ...wanted.groups.map((name) => requireSet(sets, 'group', name))
  ]
  const anyProvides = (names: Iterable<string>, use: string): boolean =>
    [...names].some((name) => packageProvides(name, use))
  const isProvidedBy = (candidates: readonly S[], use: string): boolean =>
    candidates.some(({ all }) => anyProvides(all, use))
  const missing = wanted.uses.filter(
    (use) => !INSTALLER_MODULES.test(use) && !anyProvides(main, use) && !isProvidedBy(requested, use)
  )
  const extraPackageCount = ({ all }: S): number => [...all].filter((name) => !main.has(name)).length
  const bySize = sets.toSorted((a, b) => extraPackageCount(a) - extraPackageCount(b))
  const smallestSetByImport = new Map(
    missing.flatMap((use) => {
      const set =
        bySize.find(({ direct }) => anyProvides(direct, use)) ?? bySize.find(({ all }) => anyProvides(all, use))
      if (set === undefined) return []
      const alternatives = sets.filter((each) => anyProvides(each.all, use) && areAlternatives(set, each))
      if (alternatives.length > 0)
        throw requirementsError(
          `the project has several builds of ${use}: add ${flagsOf([set, ...alternatives]).join(' or ')}`
        )
      return [[use, set] as const]
    })
  )
  // A larger set that one import needs may cover other imports too, so drop the redundant sets.
  let inferred = bySize.filter((set) => [...smallestSetByImport.values()].includes(set))
  for (const set of inferred) {
    const others = inferred.filter((each) => each !== set)
    if ([...smallestSetByImport.keys()].every((use) => isProvidedBy(others, use))) inferred = others
  }
  const chosen = [...new Set([...requested, ...inferred])]
  const clashing = chosen.filter((set) => chosen.some((other) => isConflict(set, other)))
  if (clashing.length > 0)
    throw requirementsError(`the project declares that ${flagsOf(clashing).join(' and ')} conflict`)
  return chosen
}

function isConflict(set: PackageSet, other: PackageSet): boolean {
  return set !== other && set.conflicts?.includes(normalName(setLabel(other))) === true
}

function areAlternatives(set: PackageSet, other: PackageSet): boolean {
  const [variant, otherVariant] = [set, other].map(({ name }) => HARDWARE_VARIANT.exec(name)?.[2])
  return isConflict(set, other) || (variant !== undefined && otherVariant !== undefined && variant !== otherVariant)
}

function flagsOf(sets: readonly PackageSet[]): string[] {
  return sets.map((set) => `--${setLabel(set)}`)
}

export function setLabel({ kind, name }: Pick<PackageSet, 'kind' | 'name'>): string {
  return `${kind} ${name}`
}

function requireSet<S extends PackageSet>(sets: readonly S[], kind: S['kind'], name: string): S {
  const ofKind = sets.filter((set) => set.kind === kind)
  const found = ofKind.find((set) => normalName(set.name) === normalName(name))
  if (found !== undefined) return found
  const available = ofKind.length === 0 ? 'none' : ofKind.map((set) => set.name).join(', ')
  throw requirementsError(`the project has no ${kind} '${name}'; it has ${available}`)
}
