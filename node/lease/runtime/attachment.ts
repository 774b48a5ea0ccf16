/**
 * Helper programs that run alongside the job's program. Those that give the requester shell or SSH access are in
 * `node/python/_swarm_attach`.
 */
import { fileURLToPath } from 'node:url'
import type { ExecSpec } from '../../machine/privileged/verbs.ts'
import { BACKUP_STORAGE } from '../../files/storage/room.ts'
import { JOB_API_URL, SandboxPaths } from '../sandbox/spec.ts'
import type { PythonEnvironment } from '../environment/python.ts'
import { sshPackageFolder } from '../environment/ssh-package.ts'
import { MANAGED_ONLY_FLAGS } from '../environment/startup-files.ts'
import type { ImageSettings } from '../image/settings.ts'
import type { DriverOptions } from './driver.ts'
import { homeDir, startDir } from '../sandbox/start-dir.ts'

/** Options for starting a shell or SSH helper. It gets the same environment variables as the job's program. */
export interface AttachmentOptions
  extends Pick<DriverOptions, 'env' | 'own' | 'headAddress' | 'metadata' | 'image' | 'waitsForRay'> {
  /** `shell` serves one program over stdin and stdout. `ssh` serves any number of connections on a port. */
  program: 'shell' | 'ssh'
}

/** A shell starts in the job's working directory. SSH starts in the home directory, as `scp` and `rsync` expect. */
export function attachmentProgram(
  program: AttachmentOptions['program'],
  { python }: Pick<PythonEnvironment, 'python'>,
  root = '',
  env: DriverOptions['env'] = {}
): Pick<DriverOptions, 'argv' | 'logFile' | 'cwd'> {
  const script = `${root}${SandboxPaths.swarm}/_swarm_attach/${program}.py`
  // Without site-packages, Python starts in half the time. SSH needs them.
  const flags = program === 'shell' ? ['-I', '-S'] : MANAGED_ONLY_FLAGS
  return { argv: [python, ...flags, script], logFile: 'pipe', ...(program !== 'shell' && { cwd: homeDir(env) }) }
}

/**
 * Like `attachmentProgram`, for a job with an image. Users enter the image's root file system, which may have no
 * Python, so these helpers are loaded outside it.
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
  return { task: 'serve', argv, env, cwd: isSsh ? user.home : startDir(env, folder), inImage: true, stdout: 'pipe' }
}

/**
 * The helper that saves the job's output in case a provider is lost. It is in `node/python/_swarm_saving`, runs as the
 * job's user, and reads commands from stdin.
 */
export function saverSpec(python: string, logFile: string, root = '', hasShared = false): ExecSpec {
  return {
    ...(hasShared && { task: 'beneath' }),
    // Without site-packages, Python starts in half the time.
    argv: [python, '-I', '-S', `${root}${SandboxPaths.swarm}/_swarm_saving/main.py`],
    env: {
      LANG: 'C.UTF-8',
      PATH: '/usr/bin:/bin',
      SWARM_OUTPUT: root + SandboxPaths.output,
      SWARM_STORAGE: `${JOB_API_URL}${BACKUP_STORAGE.path}`
    },
    cwd: '/',
    stdout: 'pipe',
    stderr: logFile
  }
}
