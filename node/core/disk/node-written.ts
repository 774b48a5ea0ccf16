/**
 * Identifies paths that a confined node can write, or once could. The files it writes are owned by root, so ownership
 * does not reveal this.
 */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { resolveLinks } from '../../machine/privileged/monitor/grants/paths.ts'

/** The data directories of the nodes that this process talks to, keyed by socket path. */
export const dataDirs = new Map<string, string>()

/**
 * Data directories that are known without a connection: those of a CLI command before it connects, and of a node that
 * is no longer confined.
 */
export const unconnectedDataDirs = new Set<string>()

/** Whether a confined node may have written the path, or any symlink on the way to it. */
export function isNodeWritten(path: string): boolean {
  const writableDirs = [...dataDirs.values(), ...unconnectedDataDirs].flatMap((dataDir) => {
    const file = join(dataDir, 'host', 'grants.json')
    if (!existsSync(file)) return []
    return [resolveLinks(dataDir).path, ...(JSON.parse(readFileSync(file, 'utf8')) as { written: string[] }).written]
  })
  if (writableDirs.length === 0) return false
  const { path: real, links } = resolveLinks(path)
  // Any `swarm-results` directory may hold another node's output.
  const isResult = (candidate: string): boolean => `${candidate}/`.includes('/swarm-results/')
  return [real, ...Object.keys(links)].some(
    (candidate) => isResult(candidate) || writableDirs.some((dir) => isWithin(candidate, dir))
  )
}
