/**
 * Programs beside that of the job. Those that let its requester into the sandbox are in
 * `node/python/_swarm_attach`.
 */
import { fileURLToPath } from 'node:url'
import type { ExecSpec } from '../../machine/privileged/verbs.ts'
import { SAVED_ROOM } from '../../files/storage/room.ts'
import { JOB_API_URL, Inside } from '../sandbox/spec.ts'
import type { PythonEnvironment } from '../environment/python.ts'
import { sshPackageFolder } from '../environment/ssh-package.ts'
import { MANAGED_ONLY } from '../environment/startup-files.ts'
import type { ImageSettings } from '../image/settings.ts'
import type { DriverOptions } from './driver.ts'

/** How to start such a program. The variables are those of the job's own program. */
export interface AttachmentOptions
  extends Pick<DriverOptions, 'env' | 'own' | 'headAddress' | 'metadata' | 'image' | 'waitsForRay'> {
  /** `shell` serves one program over standard input and output, `ssh` any number of connections at a port. */
  program: 'shell' | 'ssh'
}

/** A shell starts where the job's program runs, and SSH in the home folder, as `scp` and `rsync` expect it. */
export function attachmentProgram(
  program: AttachmentOptions['program'],
  { python }: Pick<PythonEnvironment, 'python'>,
  root = ''
): Pick<DriverOptions, 'argv' | 'logFile' | 'cwd'> {
  const script = `${root}${Inside.swarm}/_swarm_attach/${program}.py`
  // Without the packages of the environment, Python starts in half the time. SSH needs one of them.
  const flags = program === 'shell' ? ['-I', '-S'] : MANAGED_ONLY
  const cwd = program === 'shell' ? Inside.work : Inside.ray
  return { argv: [python, ...flags, script], logFile: 'pipe', cwd }
}

/**
 * The same for a job with an image. People get into its root folder, which may have no Python, so these programs are loaded
 * outside of it.
 */
export function imageAttachmentSpec(
  { user, folder }: ImageSettings,
  program: AttachmentOptions['program'],
  environment: PythonEnvironment,
  env: Record<string, string>
): ExecSpec {
  const isSsh = program === 'ssh'
  const name = isSsh ? 'ssh' : 'image_shell'
  const file = fileURLToPath(new URL(`../../python/_swarm_attach/${name}.py`, import.meta.url))
  const argv = [environment.python, file, ...(isSsh ? [sshPackageFolder(environment)] : [])]
  return { task: 'serve', argv, env, cwd: isSsh ? user.home : folder, inImage: true, stdout: 'pipe' }
}

/**
 * The program that saves what a job writes, in case a provider is lost. It is in `node/python/_swarm_saving`, runs as
 * the job's user, and takes its orders from standard input.
 */
export function saverSpec(python: string, logFile: string, root = ''): ExecSpec {
  return {
    // Without the packages of the environment, Python starts in half the time.
    argv: [python, '-I', '-S', `${root}${Inside.swarm}/_swarm_saving/main.py`],
    env: {
      LANG: 'C.UTF-8',
      PATH: '/usr/bin:/bin',
      SWARM_OUTPUT: root + Inside.output,
      SWARM_STORAGE: `${JOB_API_URL}${SAVED_ROOM.path}`
    },
    cwd: '/',
    stdout: 'pipe',
    stderr: logFile
  }
}
