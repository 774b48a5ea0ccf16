import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { PackagesLockedError, runPackageManager } from './package-manager.ts'

/** A package manager that fails once with this message. It logs whether each run suspends needrestart. */
function failingOnce(t: ExecutionContext, message: string): { args: string[]; runs: () => string } {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-apt-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  const log = join(dir, 'log')
  const script = 'echo "$NEEDRESTART_SUSPEND" >> "$0"; [ $(wc -l < "$0") -gt 1 ] || { echo "$1" >&2; exit 100; }'
  return { args: ['-c', script, log, message], runs: () => readFileSync(log, 'utf8') }
}

const APT_LOCKED = 'E: Could not get lock /var/lib/dpkg/lock-frontend. It is held by process 812 (unattended-upgr)'

for (const message of [
  APT_LOCKED,
  'E: Could not get lock /var/lib/apt/lists/lock. It is held by process 812 (apt-get)',
  'dpkg: error: dpkg frontend lock was locked by another process with pid 812'
])
  test(`it waits after "${message}", and restarts no services`, async (t) => {
    const { args, runs } = failingOnce(t, message)
    await runPackageManager('sh', args)
    t.is(runs(), '1\n1\n')
  })

test('the wait has a deadline', async (t) => {
  await t.throwsAsync(runPackageManager('sh', failingOnce(t, APT_LOCKED).args, 0), {
    instanceOf: PackagesLockedError,
    message: /unattended-upgr.*try again/s
  })
})

test('another failure is not repeated', async (t) => {
  const { args, runs } = failingOnce(t, 'E: Unable to locate package nftables')
  await t.throwsAsync(runPackageManager('sh', args), { message: /Unable to locate/ })
  t.is(runs(), '1\n')
})
