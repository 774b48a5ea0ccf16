/**
 * Makes unpacked data of 0.9.0 name the folder that it now lies in. This knows only the formats of that release, and
 * none of today's code, so it stays as it is when those change.
 */
import { hash } from 'node:crypto'
import fs from 'node:fs'
import { dirname, join } from 'node:path'
import { Level } from 'level'

/** A user's home, her data folder in it, a deputy's home, and a provider's default data folder. */
const RECORDED_PATH = /"\/(?:home\/(ann|bea)(\/data)?|(build)|root\/\.local\/share\/swarm)(?=[/"])/g
const JSON_FILES = ['**/*.json', '*/submissions/{baselines/*,written-*,approvals-*}']

const idOf = (text: string): string => hash('sha256', text).slice(0, 32)
const readJson = <T>(file: string): T => JSON.parse(fs.readFileSync(file, 'utf8')) as T

/** The folder becomes the user's home. */
export async function relocate(dir: string): Promise<string> {
  const find = (patterns: string | string[]): string[] =>
    fs.globSync(patterns, { cwd: dir }).map((path) => join(dir, path))
  const [deputy = ''] = find('hal/deputies/*/home')
  const moved = (json: string): string =>
    json.replaceAll(RECORDED_PATH, (_, user?: string, data?: string, build?: string) => {
      if (user === undefined) return `"${build === undefined ? join(dir, 'olga') : deputy}`
      return `"${data === undefined ? dir : join(dir, user)}`
    })
  const movedPath = (path: string): string => JSON.parse(moved(JSON.stringify(path))) as string

  // Some files are named after the digest of a path.
  const ids = new Map<string, string>()
  for (const file of find('*/submissions/j-*.json')) {
    const { job, project } = readJson<{ job: string; project: string }>(file)
    ids.set(idOf(project), idOf(movedPath(project)))
    for (const changes of find(`*/submissions/applied/${job}/changes.json`))
      for (const { path } of readJson<Array<{ path: string }>>(changes))
        ids.set(idOf(JSON.stringify([job, path])), idOf(JSON.stringify([job, movedPath(path)])))
  }
  const renamed = (text: string): string => text.replaceAll(/\b[0-9a-f]{32}\b/g, (id) => ids.get(id) ?? id)
  for (const path of find(['*/submissions/*', '*/submissions/applied/*/*'])) fs.renameSync(path, renamed(path))

  for (const file of find(JSON_FILES)) {
    const { mtime } = fs.statSync(file)
    fs.writeFileSync(file, renamed(moved(fs.readFileSync(file, 'utf8'))))
    fs.utimesSync(file, mtime, mtime)
  }
  for (const link of find('project/swarm-results/*/*/*').filter((path) => fs.lstatSync(path).isSymbolicLink())) {
    const target = movedPath(fs.readlinkSync(link))
    const { mtime } = fs.lstatSync(link)
    fs.unlinkSync(link)
    fs.symlinkSync(target, link)
    fs.lutimesSync(link, mtime, mtime)
  }
  // A map knows its results by their times in nanoseconds, which an archive does not keep.
  for (const file of find('*/maps/*/written')) {
    const { output } = readJson<{ output: string }>(join(dirname(file), 'map.json'))
    const { size, mtimeNs } = fs.statSync(join(output, 'results.txt'), { bigint: true })
    fs.writeFileSync(file, fs.readFileSync(file, 'utf8').replace(/"\d+ \d+"/, `"${size} ${mtimeNs}"`))
  }
  for (const file of find('**/store/CURRENT')) {
    await using store = new Level(dirname(file))
    for await (const [key, value] of store.iterator())
      if (value.startsWith('{') && moved(value) !== value) await store.put(key, moved(value))
  }
  return dir
}
