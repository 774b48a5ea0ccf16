/**
 * The SSH server package for connecting to running jobs. It is installed next to the managed environment (the venv that
 * Swarm installs on each provider) rather than in it, because that would change the base that job environments are
 * built against.
 */
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { PythonEnvironment } from './python.ts'
import { handover } from '../../machine/privileged/monitor/confined.ts'

const VERSION = '2.24.1'

/**
 * A pip requirement. The package is pure Python, so one wheel fits all machines. The managed environment has its
 * dependencies.
 */
export const SSH_REQUIREMENT = `asyncssh==${VERSION} --hash=sha256:fc560b4f43be0f0c602d184783e5e3876f5d24d933a25359d86e5a50a5f46fe5`

/** The folder on the host, which all environments of a user share. */
export function sshPackageFolder({ path }: Pick<PythonEnvironment, 'path'>): string {
  return join(handover()?.environments ?? dirname(path), `asyncssh-${VERSION}`)
}

export function hasSshPackage(environment: Pick<PythonEnvironment, 'path'>): boolean {
  return existsSync(sshPackageFolder(environment))
}
