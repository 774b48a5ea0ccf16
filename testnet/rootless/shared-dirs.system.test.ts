/** Shared directories on providers without root, for a friend. */
import ava from 'ava'
import { CAN_SHARE, CONSISTENCY } from '../local/_sharing.ts'
import { NEEDS as SITE_NEEDS, siteOf, test as onSite } from './_test.ts'
import { output } from './command.ts'

const test = CAN_SHARE ? onSite : ava.serial.skip
const NEEDS = SITE_NEEDS.replace('root', 'root, FUSE')
/** With `-o`, no job starts with the files of the one before. */
const RUN = ['run', '-y', '-o', 'results', '--per-node', '--ray', 'none', '--timeout', 'bids=50s']

/** Hosts differ in who may open /dev/fuse, so the command gets a device file of its own, in its mount namespace. */
function withFuse(mode: string, command: string[]): string[] {
  const script = `mount -t tmpfs fuse /mnt; mknod -m ${mode} /mnt/fuse c 10 229; mount --bind /mnt/fuse /dev/fuse; umount /mnt`
  return ['unshare', '-m', 'sh', '-ec', `${script}; exec "$@"`, 'sh', ...command]
}

test(`${NEEDS} users who can open /dev/fuse share a directory, and others run such jobs only alone`, async (t) => {
  const site = siteOf(t)
  const env = { SWARM_SANDBOX: 'userns', SWARM_EGRESS: 'internet' }
  const anna = await site.user('anna', { env })
  const ben = await site.user('ben', { env })
  const start = ['swarm', 'start', '--detach']
  for (const user of [anna, ben]) await output(withFuse('666', user.command(start)))
  await ben.invite(anna)
  await anna.write({ 'main.py': CONSISTENCY })
  // With internet access, these jobs are in the host's network.
  for (const flags of [[], ['--egress', 'internet', '--shared', 'out']]) {
    const printed = await anna.ok(...RUN, '--nodes', '2', '--wait', '2m', ...flags, '--', 'python', 'main.py')
    t.is(printed.match(/consistent$/gm)?.length, 2)
    t.notRegex(printed, /could not be packed|incomplete/)
  }
  await anna.ok('stop')
  await ben.ok('stop')
  for (const sandbox of ['userns', 'process']) {
    await output(withFuse('600', anna.command(start, { SWARM_SANDBOX: sandbox })))
    const refused = await anna.swarm(...RUN, '--shared', 'out', '--nodes', '2', '--timeout', 'bids=5s', '--', 'true')
    t.regex(refused.stderr, /cannot mount a --shared directory/)
    await anna.ok(...RUN, '--shared', 'out', '--', 'touch', 'out/alone')
    await anna.ok('stop')
  }
})
