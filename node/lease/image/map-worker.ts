/**
 * The worker of a map in an image. It starts without the image's ENTRYPOINT, and puts that before the command of each piece,
 * as `docker run` would.
 */
import type { ImageSettings } from './settings.ts'

/** Python ignores this option, so providers of older releases still start the worker. */
const MARK = ['-X', 'swarm-worker'] as const

/** Images of conda add their Python to PATH only in their ENTRYPOINT. */
export const WORKER_PYTHONS = ['python3', '/opt/conda/bin/python3'] as const

/** The command of a worker, marked for the provider. */
export function markedAsWorker([python = '', ...words]: readonly string[]): string[] {
  return [python, ...MARK, ...words]
}

export function isMapWorker(command: readonly string[]): boolean {
  return MARK.every((word, at) => command[at + 1] === word)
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
