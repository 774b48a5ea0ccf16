/** Joins two files of a project, such as `requirements.txt` and `pyproject.toml`. */
import { rangeIn, satisfies } from '../packages/version-ranges.ts'
import { type Declared, extrasAndMarker, type ProjectFile } from './declared.ts'

/** What tells builds of one package apart, such as `onnxruntime-gpu`. Installing two would mix their files. */
const BUILD = /-(cpu|gpu|headless|contrib|nightly|cu\d+|cuda\d+x)\b|(?<=psycopg2)-binary/g

export function declaresNothing(packages: readonly Declared[]): boolean {
  return packages.every(({ folder, origin }) => folder === '.' && origin === undefined)
}

/** Adds what only `other` declares. The pins and sources of `list` win. @param from the name of `other` */
export function mergeFiles(list: ProjectFile, other: ProjectFile, from: string): ProjectFile {
  const listed = Map.groupBy(
    list.packages.filter(({ isMention }) => isMention !== true),
    ({ name }) => name.replaceAll(BUILD, '')
  )
  const changes = [...(list.changes ?? []), ...(other.changes ?? [])]
  const further = other.packages.flatMap((each): Declared[] => {
    if (each.isMention === true) return []
    const same = listed.get(each.name.replaceAll(BUILD, ''))
    const [first] = same ?? []
    if (first === undefined) return [each]
    if (first.name !== each.name || first.line === '' || each.line === '' || first.line === each.line) return []
    const [range, { extras, marker }] = [rangeIn(each.line), extrasAndMarker(each.line)]
    const pin = /^==\s*([\d.]*\d)(?!\.?[\d*])/.exec(rangeIn(first.line))?.[1]
    if (pin === undefined) return range === '' && extras === undefined ? [] : [{ ...first, line: each.line }]
    if (marker === undefined && same?.length === 1 && !satisfies(pin, range))
      changes.push(`${each.name} ${pin}, although ${from} asks for ${range}`)
    if (extras === undefined || list.isComplete === true) return []
    return [{ ...first, line: first.line.replace(/^[\w.-]+\s*(\[.*?\])?/, `${each.name}[${extras.join()}]`) }]
  })
  if (declaresNothing(further)) return { ...list, changes }
  return {
    ...list,
    packages: [...list.packages, ...further],
    options: [...list.options, ...other.options],
    overrides: [...(list.overrides ?? []), ...(other.overrides ?? [])],
    searched: [...(list.searched ?? []), ...(other.searched ?? [])],
    indexUses: [...(list.indexUses ?? []), ...(other.indexUses ?? [])],
    chosen: [...(list.chosen ?? []), ...(other.chosen ?? [])],
    alsoFrom: [...(list.alsoFrom ?? []), from],
    isExact: false,
    changes
  }
}
