/**
 * Starts a map's worker inside an image. The worker itself runs without the image's ENTRYPOINT, and prepends it to each
 * piece's command, as `docker run` would.
 */
import type { ImageSettings } from './settings.ts'

/** Marks a command as a map worker. Python ignores this option. */
const WORKER_FLAG = ['-X', 'swarm-worker'] as const

/** conda images add their Python to PATH only in their ENTRYPOINT. */
export const WORKER_PYTHONS = ['python3', '/opt/conda/bin/python3'] as const

/** The command of a worker, marked for the provider. */
export function markedAsWorker([python = '', ...args]: readonly string[]): string[] {
  return [python, ...WORKER_FLAG, ...args]
}

export function isMapWorker(command: readonly string[]): boolean {
  // Only a worker in an image is marked.
  return WORKER_FLAG.every((word, at) => command[at + 1] === word) || /(^|\/)_swarm_map\.py$/.test(command[1] ?? '')
}

/** The program and the variables with which a worker starts. */
export function workerStart(
  { entrypoint, worker }: ImageSettings,
  command: readonly string[]
): { argv: string[]; env: Record<string, string> } {
  const { python = 'python3', workdir = '' } = worker ?? {}
  const env = { SWARM_ENTRYPOINT: JSON.stringify(entrypoint), SWARM_WORKDIR: workdir }
  return { argv: [python, ...command.slice(1)], env }
}
