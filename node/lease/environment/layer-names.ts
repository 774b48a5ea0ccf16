/** Names and places of the environments of jobs. An environment is a layer of packages on top of the managed one. */
import { createHash } from 'node:crypto'
import { dirname, join } from 'node:path'
import { readFileSync } from 'node:fs'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { LOCK_FILE } from './python-lock.ts'
import type { PythonEnvironment } from './python.ts'

/** Where a venv or a layer has its modules. */
export function sitePackages({ pythonMinor }: Pick<PythonEnvironment, 'pythonMinor'>): string {
  return `lib/python${pythonMinor}/site-packages`
}

/** Begins the line of a job's log that says how its packages differ from those of its project. */
export const CHANGES_NOTE = 'swarm: packages of the folder: '

/** Begins the line of a job's log that says why its project is not installed. */
export const PROJECT_NOTE = 'swarm: the project itself is not installed: '

/** The default folder for environments of jobs. It is beside the managed environment. */
export function layersFolder(environment: PythonEnvironment): string {
  return join(dirname(environment.path), 'layers')
}

/** Names the lock in the names of environments that were made from it. */
export function lockTag(): string {
  return `lock-${digestOfText(readFileSync(LOCK_FILE)).slice(0, 8)}`
}

/**
 * What an environment depends on besides its lock: the managed environment against which it was resolved, and whose
 * Python its scripts name in their first lines, and its layout, which is that of a venv. An example is
 * `ray-2.60.0-numpy-2.4.6-py3.11-x86_64-venv`.
 */
export function layerTag({ key }: PythonEnvironment): string {
  return `${key}-venv`
}

/** Which Ray runs a job's cluster: that of the managed environment, one of the job's packages, or none. */
export type ClusterRay = 'managed' | 'other' | 'none'

const SUFFIXES: Record<ClusterRay, string> = { managed: '', other: '-other-ray', none: '-alone' }

/**
 * Names what this host found for a requirements file. The packages depend on the job's Ray, since those of the managed
 * environment bind only a job that uses it.
 */
export function packagesId(requirements: Digest, ray: ClusterRay): string {
  return `${requirements}${SUFFIXES[ray]}`
}

/** The opposite of `packagesId`. */
export function readPackagesId(id: string): { requirements: Digest; ray: ClusterRay } {
  const ray = (['other', 'none'] as const).find((each) => id.endsWith(SUFFIXES[each])) ?? 'managed'
  return { requirements: id.slice(0, id.length - SUFFIXES[ray].length), ray }
}

/** The SHA-256 of a text as hex. */
export function digestOfText(text: string | Uint8Array): Digest {
  return createHash('sha256').update(text).digest('hex')
}
