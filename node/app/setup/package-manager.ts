/** Runs apt-get and dpkg unattended, on a machine where other programs use them too. */
import { setTimeout as delay } from 'node:timers/promises'
import { SUDO_PATH } from '../../core/sudo.mjs'
import { quietly, say, SetupError } from './progress.mjs'

/** On a fresh Ubuntu, unattended upgrades hold the locks for minutes. */
const LOCK_TIMEOUT_MS = 300_000
const RETRY_MS = 2000

/** The errors of apt-get and dpkg. `DPkg::Lock::Timeout` would not cover dpkg, nor the locks of apt's downloads. */
const LOCKED = /Could not get lock|locked by another process/

export class PackagesLockedError extends SetupError {}

/**
 * Runs the command, and repeats it while another program holds a lock that it needs.
 * @throws PackagesLockedError after the timeout, and SetupError if the command fails for another reason
 */
export async function runPackageManager(command: string, args: string[], timeoutMs = LOCK_TIMEOUT_MS): Promise<void> {
  const env = {
    ...process.env,
    // dpkg needs the programs in sbin, which a user's PATH lacks.
    PATH: `${process.env['PATH']}:${SUDO_PATH}`,
    LC_ALL: 'C',
    DEBIAN_FRONTEND: 'noninteractive',
    // Otherwise Ubuntu's apt goes on to restart the machine's services.
    NEEDRESTART_SUSPEND: '1'
  }
  const deadline = performance.now() + timeoutMs
  for (let attempt = 0; ; attempt++) {
    try {
      return await quietly(command, args, { env })
    } catch (error) {
      const { message } = error as Error
      if (!LOCKED.test(message)) throw error
      if (performance.now() >= deadline)
        throw new PackagesLockedError(`${message}\nAnother program is installing packages; try again when it is done.`)
    }
    if (attempt === 0) say(`  waiting up to ${timeoutMs / 1000} s for another program that is installing packages`)
    await delay(RETRY_MS)
  }
}
