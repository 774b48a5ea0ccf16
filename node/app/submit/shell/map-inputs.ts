/** Finds the files that a map sends with its pieces. They are neither offered nor included. */
import { resolve } from 'node:path'
import type { MapInputs } from './missing.ts'

export async function pieceFiles(
  map: MapInputs | undefined,
  command: readonly string[],
  variables: Record<string, string> = {}
): Promise<string[]> {
  if (map === undefined) return []
  const { filesOfPieces, findSources } = await import('../../../workloads/maps/inputs/sources.ts')
  // The node reports bad inputs, and resolves those that an earlier step produces.
  const sources = await findSources(map.inputs, { from: resolve(map.from) }).catch(() => [])
  return filesOfPieces(sources, command, variables)
}
