/** Joins two files of a project, such as `requirements.txt` and `pyproject.toml`. */
import { rangeIn } from '../packages/version-ranges.ts'
import { type Declared, extrasAndMarker, nameIn, type ProjectFile } from './declared.ts'

/** What tells builds of one package apart, such as `onnxruntime-gpu`. Installing two would mix their files. */
const BUILD = /-(cpu|gpu|headless|nightly|cu\d+|cuda\d+x)\b|(?<=psycopg2)-binary|(?<=opencv)-contrib/g

export function declaresNothing(packages: readonly Declared[]): boolean {
  return packages.every(({ folder, origin }) => folder === '.' && origin === undefined)
}

/**
 * Adds what only `other` declares. The pins of `main` win, and so does any source besides the provider's index. A pin
 * holds for the index that `other` names.
 * @param otherName for the summary
 */
export function mergeFiles(main: ProjectFile, other: ProjectFile, otherName: string): ProjectFile {
  const isDeclared = ({ isMention, origin }: Declared): boolean => isMention !== true || origin?.isLink === true
  const others = other.packages.filter(isDeclared)
  const kept = main.packages.flatMap((each) => {
    const same = others.filter(({ name }) => name === each.name)
    return main.isComplete || hasSource(each) || !same.some(hasSource) ? [each] : fromSourceOf(same, each)
  })
  const listed = Map.groupBy(kept.filter(isDeclared), ({ name }) => name.replaceAll(BUILD, ''))
  const changes = [...(main.changes ?? []), ...(other.changes ?? [])]
  const further = others.flatMap((each): Declared[] => {
    const builds = listed.get(each.name.replaceAll(BUILD, ''))
    if (builds === undefined || (each.origin?.isLink === true && main.isComplete !== true)) return [each]
    const first = builds.find(({ name }) => name === each.name)
    if (first === undefined || first.line === '' || each.line === '' || first.line === each.line) return []
    const range = rangeIn(each.line)
    const { extras } = extrasAndMarker(each.line)
    const isPinned = /^==\s*[\d.]*\d(?!\.?[\d*])/.test(rangeIn(first.line))
    if (!isPinned)
      return range === '' && extras === undefined
        ? []
        : [{ ...first, line: each.line, indexes: each.indexes ?? first.indexes }]
    if (extras === undefined || main.isComplete === true) return []
    return [{ ...first, line: first.line.replace(/^[\w.-]+\s*(\[.*?\])?/, `${each.name}[${extras.join()}]`) }]
  })
  const isUnchanged = declaresNothing(further) && kept.every((each) => main.packages.includes(each))
  // A lock has had the constraints applied.
  const options = main.isComplete && declaresNothing(further) ? main.options : [...main.options, ...other.options]
  if (isUnchanged) return { ...main, options, changes }
  const overrides = other.overrides?.filter((line) => !listed.has(nameIn(line)))
  return {
    ...main,
    packages: [...kept, ...further],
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
 * A line with its own versions, from the index that the other file gives its package. Empty if that file names one file,
 * build or repository, which has only one version.
 */
function fromSourceOf(others: readonly Declared[], own: Declared): Declared[] {
  const range = rangeIn(own.line)
  const isFixed = ({ problem, indexes, line }: Declared): boolean =>
    problem !== undefined ||
    (indexes !== undefined && Object.keys(indexes).length === 0) ||
    (line.includes('--hash') && ['', rangeIn(line)].includes(range))
  if (own.line === '' || others.some(isFixed)) return []
  const [bare = ''] = own.line.split(';')
  const hasOneSource = new Set(others.map(({ indexes }) => JSON.stringify(indexes))).size === 1
  if (hasOneSource) return [{ ...own, indexes: others[0]?.indexes }]
  return others.map(({ line, indexes }) => {
    const markers = [own.line, line].flatMap((each) => extrasAndMarker(each).marker ?? []).map((each) => `(${each})`)
    return { ...own, indexes, line: markers.length === 0 ? bare : `${bare.trim()} ; ${markers.join(' and ')}` }
  })
}

function hasSource({ problem, indexes, isMention, folder }: Declared): boolean {
  return isMention !== true && folder !== '.' && (problem ?? indexes) !== undefined
}
