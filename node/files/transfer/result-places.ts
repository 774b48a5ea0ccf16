/** Maps the names in a member's result to the paths at which the local run would have written them. */
import type { Stats } from 'node:fs'
import { join } from 'node:path'
import { NOTES } from './result-notes.ts'
import { namesIn, statOf } from '../tree/disk.ts'

/** The packer puts this before a name of the program's that Swarm uses itself. */
const PROGRAM_PREFIX = 'program-'

/** Where a job was submitted from. */
export interface LocalPlaces {
  project: string
  workingDir: string
  home: string
  tmp: string
  isInPlace: boolean
}

/** The local path of each name at the top of a result. Swarm's notes have none. */
export type Places = ReadonlyMap<string, string>

export function placesOf(folder: string, local: LocalPlaces): Places {
  const { project, workingDir, home, tmp, isInPlace } = local
  const areas = {
    ray_results: join(home, 'ray_results'),
    ...(workingDir !== project && { repository: project }),
    ...(isInPlace && { 'swarm-home': home, 'swarm-tmp': tmp })
  }
  const reserved = [...NOTES, ...(isInPlace ? Object.keys(areas) : [])]
  const originalOf = (name: string): string => reserved.find((each) => name === PROGRAM_PREFIX + each) ?? name
  const names = namesIn(folder).filter((name) => !NOTES.includes(name))
  const places = new Map(names.map((name) => [name, join(workingDir, originalOf(name))]))
  for (const [area, place] of Object.entries(areas)) {
    const name = isInPlace ? area : numberedName(area, places, workingDir)
    if (name !== undefined && statOf(join(folder, name))?.isDirectory() === true) places.set(name, place)
  }
  return places
}

/**
 * Without `--in-place`, the program keeps its names, and the packer gives an area the first free number. Undefined if
 * the working directory has that name too, because the directory is then the program's own.
 */
function numberedName(area: string, places: Places, workingDir: string): string | undefined {
  if (!places.has(area)) return undefined
  let name = area
  for (let number = 2; places.has(`${area}${number}`); number++) name = `${area}${number}`
  return statOf(join(workingDir, name)) === undefined ? name : undefined
}

/** The local path of any name in a result, also of one that the result lacks, such as the target of a link. */
export function localPathOf(name: string, places: Places, { workingDir }: LocalPlaces): string {
  // A backup has the files of `$TMPDIR` where they were.
  const [top = '', ...rest] = name.replace(/^swarm-tmp\/\.tmp(?=\/|$)/, 'swarm-tmp').split('/')
  return join(places.get(top) ?? join(workingDir, top), ...rest)
}

export interface Entry {
  /** In the result. */
  name: string
  /** Where the local run would have written it. */
  path: string
  from: string
  info: Stats | undefined
  hasEntries: boolean
}

/** The files, links and directories of a member's result. */
export function* entriesOf(folder: string, local: LocalPlaces): Generator<Entry> {
  const places = placesOf(folder, local)
  const names = [...places.keys()]
  for (const name of names) {
    const from = join(folder, name)
    const info = statOf(from)
    const children = info?.isDirectory() === true ? namesIn(from) : []
    for (const child of children) names.push(`${name}/${child}`)
    yield { name, path: localPathOf(name, places, local), from, info, hasEntries: children.length > 0 }
  }
}
