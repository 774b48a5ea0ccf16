import { dirname } from 'node:path'
import type { MapNode } from './workers.ts'

/** The unfinished jobs of the map whose log directory is `logs`. */
export function runningJobs(node: Pick<MapNode, 'jobs'>, logs: string): string[] {
  return node.jobs().flatMap(({ job, output, phase }) => (dirname(output) === logs && phase !== 'ended' ? job : []))
}
