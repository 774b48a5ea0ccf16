/** Merges two dependency files of a project, such as `requirements.txt` and `pyproject.toml`. */
import { rangeIn } from '../packages/version-ranges.ts'
import { type DeclaredPackage, extrasAndMarker, requirementName, type ProjectFile } from './declared.ts'

/**
 * Suffixes that distinguish builds of one package, as in `onnxruntime-gpu`. Installing two builds would mix their
 * files.
 */
const BUILD_SUFFIX = /-(cpu|gpu|headless|nightly|cu\d+|cuda\d+x)\b|(?<=psycopg2)-binary|(?<=opencv)-contrib/g

export function declaresNothing(packages: readonly DeclaredPackage[]): boolean {
  return packages.every(({ folder, origin }) => folder === '.' && origin === undefined)
}

/**
 * Adds the packages that only `other` declares. Version pins in `main` take precedence, and so does any source other
 * than the provider's index. If `other` names an index for a pinned package, the pinned version comes from that index.
 * @param otherName shown in the summary
 */
export function mergeFiles(main: ProjectFile, other: ProjectFile, otherName: string): ProjectFile {
  // `isMention` marks a package that has a configured source, but is not a dependency.
  const isDeclared = ({ isMention, origin }: DeclaredPackage): boolean => isMention !== true || origin?.isLink === true
  const otherPackages = other.packages.filter(isDeclared)
  const mainPackages = main.packages.flatMap((each) => {
    const sameName = otherPackages.filter(({ name }) => name === each.name)
    return main.isComplete || hasSource(each) || !sameName.some(hasSource) ? [each] : withIndexFrom(sameName, each)
  })
  const mainByBaseName = Map.groupBy(mainPackages.filter(isDeclared), ({ name }) => name.replaceAll(BUILD_SUFFIX, ''))
  const changes = [...(main.changes ?? []), ...(other.changes ?? [])]
  const additions = otherPackages.flatMap((each): DeclaredPackage[] => {
    const builds = mainByBaseName.get(each.name.replaceAll(BUILD_SUFFIX, ''))
    if (builds === undefined || (each.origin?.isLink === true && main.isComplete !== true)) return [each]
    const mainPackage = builds.find(({ name }) => name === each.name)
    if (mainPackage === undefined || mainPackage.line === '' || each.line === '' || mainPackage.line === each.line)
      return []
    const range = rangeIn(each.line)
    const { extras } = extrasAndMarker(each.line)
    const isPinned = /^==\s*[\d.]*\d(?!\.?[\d*])/.test(rangeIn(mainPackage.line))
    if (!isPinned)
      return range === '' && extras === undefined
        ? []
        : [{ ...mainPackage, line: each.line, indexes: each.indexes ?? mainPackage.indexes }]
    if (extras === undefined || main.isComplete === true) return []
    return [
      { ...mainPackage, line: mainPackage.line.replace(/^[\w.-]+\s*(\[.*?\])?/, `${each.name}[${extras.join()}]`) }
    ]
  })
  const isUnchanged = declaresNothing(additions) && mainPackages.every((each) => main.packages.includes(each))
  // A lock already reflects the constraints.
  const options = main.isComplete && declaresNothing(additions) ? main.options : [...main.options, ...other.options]
  if (isUnchanged) return { ...main, options, changes }
  const overrides = other.overrides?.filter((line) => !mainByBaseName.has(requirementName(line)))
  return {
    ...main,
    packages: [...mainPackages, ...additions],
    options,
    overrides: [...(main.overrides ?? []), ...(overrides ?? [])],
    searched: [...(main.searched ?? []), ...(other.searched ?? [])],
    indexUses: [...(main.indexUses ?? []), ...(other.indexUses ?? [])],
    chosen: [...(main.chosen ?? []), ...(other.chosen ?? [])],
    alsoFrom: [...(main.alsoFrom ?? []), otherName],
    isExact: false,
    changes
  }
}

/**
 * Keeps the version range of `mainPackage`, but takes the package's index from `others`. Returns an empty list if
 * `others` names a specific file, build or repository, which has only one version.
 */
function withIndexFrom(others: readonly DeclaredPackage[], mainPackage: DeclaredPackage): DeclaredPackage[] {
  const range = rangeIn(mainPackage.line)
  const isFixed = ({ problem, indexes, line }: DeclaredPackage): boolean =>
    problem !== undefined ||
    (indexes !== undefined && Object.keys(indexes).length === 0) ||
    (line.includes('--hash') && ['', rangeIn(line)].includes(range))
  if (mainPackage.line === '' || others.some(isFixed)) return []
  const [withoutMarker = ''] = mainPackage.line.split(';')
  const hasOneSource = new Set(others.map(({ indexes }) => JSON.stringify(indexes))).size === 1
  if (hasOneSource) return [{ ...mainPackage, indexes: others[0]?.indexes }]
  return others.map(({ line, indexes }) => {
    const markers = [mainPackage.line, line]
      .flatMap((each) => extrasAndMarker(each).marker ?? [])
      .map((each) => `(${each})`)
    return {
      ...mainPackage,
      indexes,
      line: markers.length === 0 ? withoutMarker : `${withoutMarker.trim()} ; ${markers.join(' and ')}`
    }
  })
}

function hasSource({ problem, indexes, isMention, folder }: DeclaredPackage): boolean {
  return isMention !== true && folder !== '.' && (problem ?? indexes) !== undefined
}
