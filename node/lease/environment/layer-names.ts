/**
 * Names and paths of job environments. Each is a layer of packages on top of the managed environment, the venv with Ray
 * that all jobs share.
 */
import { createHash } from 'node:crypto'
import { dirname, join } from 'node:path'
import { readFileSync } from 'node:fs'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { LOCK_FILE } from './python-lock.ts'
import type { PythonEnvironment } from './python.ts'

/** The relative path of the site-packages directory in a venv or a layer. */
export function sitePackages({ pythonMinor }: Pick<PythonEnvironment, 'pythonMinor'>): string {
  return `lib/python${pythonMinor}/site-packages`
}

/** The prefix of the job log line that says how the installed packages differ from the project's. */
export const CHANGES_NOTE = 'swarm: packages of the folder: '

/** The prefix of the job log line that says why the project is not installed. */
export const PROJECT_NOTE = 'swarm: the project itself is not installed: '

/** The default folder for environments of jobs. It is beside the managed environment. */
export function layersFolder(environment: PythonEnvironment): string {
  return join(dirname(environment.path), 'layers')
}

/** Identifies the managed environment's lock file. It is part of the name of each environment built from that file. */
export function lockTag(): string {
  return `lock-${digestOfText(readFileSync(LOCK_FILE)).slice(0, 8)}`
}

/**
 * Identifies what a layer depends on besides its lock (its exact package list): the managed environment and the venv
 * layout. The layer was resolved against that environment, and its scripts' shebang lines point to that Python.
 * Example: `ray-2.60.0-numpy-2.4.6-py3.11-x86_64-venv`.
 */
export function layerTag({ key }: PythonEnvironment): string {
  return `${key}-venv`
}

/** Which Ray runs a job's cluster: the managed environment's, one from the job's packages, or none. */
export type ClusterRay = 'managed' | 'other' | 'none'

const SUFFIXES: Record<ClusterRay, string> = { managed: '', other: '-other-ray', none: '-alone' }

/**
 * The ID under which this host caches the resolution of a requirements file. It includes the job's Ray, since the
 * managed environment's package versions constrain only jobs that use its Ray.
 */
export function packagesId(requirements: Digest, ray: ClusterRay): string {
  return `${requirements}${SUFFIXES[ray]}`
}

/** The inverse of `packagesId`. */
export function readPackagesId(id: string): { requirements: Digest; ray: ClusterRay } {
  const ray = (['other', 'none'] as const).find((each) => id.endsWith(SUFFIXES[each])) ?? 'managed'
  return { requirements: id.slice(0, id.length - SUFFIXES[ray].length), ray }
}

/** The SHA-256 of a text as hex. */
export function digestOfText(text: string | Uint8Array): Digest {
  return createHash('sha256').update(text).digest('hex')
}
