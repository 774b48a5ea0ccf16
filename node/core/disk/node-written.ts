/** Where a confined node can write, or once could. Its files belong to root, so their owner says nothing. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { resolveLinks } from '../../machine/privileged/monitor/grants/paths.ts'

/** The data directories of the nodes that this process talks to, by their sockets. */
export const dataDirs = new Map<string, string>()

/** Known before a command connects, and in a node that is no longer confined. */
export const commandsDataDirs = new Set<string>()

export function isNodeWritten(path: string): boolean {
  const places = [...dataDirs.values(), ...commandsDataDirs].flatMap((dataDir) => {
    const file = join(dataDir, 'host', 'grants.json')
    if (!existsSync(file)) return []
    return [resolveLinks(dataDir).path, ...(JSON.parse(readFileSync(file, 'utf8')) as { written: string[] }).written]
  })
  if (places.length === 0) return false
  const { path: real, links } = resolveLinks(path)
  // Any of these may be the output of another node.
  const isResult = (one: string): boolean => `${one}/`.includes('/swarm-results/')
  return [real, ...Object.keys(links)].some((one) => isResult(one) || places.some((place) => isWithin(one, place)))
}
