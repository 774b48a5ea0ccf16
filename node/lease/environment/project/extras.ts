/** Chooses the extras and dependency groups of a project that are installed. */
import { refusal } from '../errors.ts'
import { normalName } from '../packages/requirements.ts'
import { provides } from './program/python-modules.ts'

/** Most extras for development list setuptools or pip, so importing them selects none. */
const OF_INSTALLERS = /^(distutils|pip|pkg_resources|setuptools)$/

/** Sets with such names are alternatives, also in projects whose tool cannot declare a conflict. */
const FOR_HARDWARE = /(^|[-_])(cpu|gpu|tpu|xpu|cu\d+|cuda\d*|rocm\d*)($|[-_])/

/** What the user and the program ask of a project. */
export interface Wanted {
  extras: readonly string[]
  groups: readonly string[]
  /** Modules and commands that the command's own code uses, and that providers lack. */
  uses: readonly string[]
  runner?: Runner | undefined
  /** The user's variables. With them, uv is asked about its files. */
  env?: NodeJS.ProcessEnv | undefined
}

/** The tool in front of the typed command, as in `uv run --no-dev`. */
export interface Runner {
  tool: string
  switches: string[]
}

/** An extra or a group. */
export interface PackageSet {
  kind: 'extra' | 'group'
  name: string
  /** The packages that it names itself. */
  direct: readonly string[]
  /** All packages that it installs, as far as they are known. */
  all: ReadonlySet<string>
  /** The labels of the sets that cannot be installed with it. */
  conflicts?: readonly string[]
}

/**
 * The sets that are asked for, and for each import that is still missing the smallest one that has it.
 * @param main the packages that are installed in any case
 * @throws LayerError requirements, if the project lacks one that is asked for, or only the user can choose
 */
export function chooseSets<S extends PackageSet>(sets: readonly S[], main: ReadonlySet<string>, wanted: Wanted): S[] {
  const asked = [
    ...wanted.extras.map((name) => setCalled(sets, 'extra', name)),
    ...wanted.groups.map((name) => setCalled(sets, 'group', name))
  ]
  const has = (names: Iterable<string>, use: string): boolean => [...names].some((name) => provides(name, use))
  const isIn = (some: readonly S[], use: string): boolean => some.some(({ all }) => has(all, use))
  const missing = wanted.uses.filter((use) => !OF_INSTALLERS.test(use) && !has(main, use) && !isIn(asked, use))
  const added = ({ all }: S): number => [...all].filter((name) => !main.has(name)).length
  const bySize = sets.toSorted((a, b) => added(a) - added(b))
  const smallest = new Map(
    missing.flatMap((use) => {
      const set = bySize.find(({ direct }) => has(direct, use)) ?? bySize.find(({ all }) => has(all, use))
      if (set === undefined) return []
      const rivals = sets.filter((each) => has(each.all, use) && areAlternatives(set, each))
      if (rivals.length > 0)
        throw refusal(`the project has several builds of ${use}: add ${flagsOf([set, ...rivals]).join(' or ')}`)
      return [[use, set] as const]
    })
  )
  // A larger set that one import needs may serve the others too.
  let found = bySize.filter((set) => [...smallest.values()].includes(set))
  for (const set of found) {
    const others = found.filter((each) => each !== set)
    if ([...smallest.keys()].every((use) => isIn(others, use))) found = others
  }
  const chosen = [...new Set([...asked, ...found])]
  const clashing = chosen.filter((set) => chosen.some((other) => isConflict(set, other)))
  if (clashing.length > 0) throw refusal(`the project declares that ${flagsOf(clashing).join(' and ')} conflict`)
  return chosen
}

function isConflict(set: PackageSet, other: PackageSet): boolean {
  return set !== other && set.conflicts?.includes(normalName(setLabel(other))) === true
}

function areAlternatives(set: PackageSet, other: PackageSet): boolean {
  const [one, another] = [set, other].map(({ name }) => FOR_HARDWARE.exec(name)?.[2])
  return isConflict(set, other) || (one !== undefined && another !== undefined && one !== another)
}

function flagsOf(sets: readonly PackageSet[]): string[] {
  return sets.map((set) => `--${setLabel(set)}`)
}

export function setLabel({ kind, name }: Pick<PackageSet, 'kind' | 'name'>): string {
  return `${kind} ${name}`
}

function setCalled<S extends PackageSet>(sets: readonly S[], kind: S['kind'], name: string): S {
  const ofKind = sets.filter((set) => set.kind === kind)
  const found = ofKind.find((set) => normalName(set.name) === normalName(name))
  if (found !== undefined) return found
  const there = ofKind.length === 0 ? 'none' : ofKind.map((set) => set.name).join(', ')
  throw refusal(`the project has no ${kind} '${name}'; it has ${there}`)
}
