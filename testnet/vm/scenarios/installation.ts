/** Tests updating and uninstalling, as described in docs/start/install.md. */
import assert from 'node:assert/strict'
import { install } from '../build/disk.ts'
import { RELEASE } from '../build/package.ts'
import type { Scenario } from '../scenario.ts'
import { printProgress } from '../shell.ts'
import { DATA_DIR } from '../site.ts'
import { expectTunnel } from './jobs.ts'
import { changePersistentState } from './restarts.ts'

export const update: Scenario = {
  name: 'update',
  shows: `after \`swarm update\`, a provider of ${RELEASE.version} gets jobs, and keeps its identity, settings and bans`,
  fromRelease: true,
  spoilsGuest: 'always',
  async run(site, file) {
    const { guest, shell } = site
    const runningVersion = async () => (await site.status()).installed?.running ?? ''
    assert.match(await runningVersion(), new RegExp(RELEASE.commit))
    const expectStateKept = await changePersistentState(site)
    await guest.shutDown('poweroff')

    // An update downloads Node.js and Python, so like the installation it runs on the powered-off disk with the host's
    // network.
    printProgress('  swarm update')
    await install(shell, guest.disk.image, 'rm /etc/pip.conf; swarm update /root/swarm.tgz', file)
    await guest.boot()
    await guest.run('test -s /etc/needrestart/conf.d/swarm.conf')
    await site.waitUntilOffering()
    const source = await shell.run(['tar', '-xOf', file, 'package/dist/source.json'])
    assert.match(await runningVersion(), new RegExp((JSON.parse(source) as { commit: string }).commit.slice(0, 12)))
    if (site.isConfined) assert.equal((await site.status()).confined, true)
    await expectStateKept()
    await expectTunnel(site)
  }
}

/** Prints anything that Swarm has left behind. */
const LIST_LEFTOVERS_SCRIPT = `
systemctl list-unit-files --no-legend 'swarm*' || true
command -v swarm bwrap wg wireguard-go || true
find ${DATA_DIR} /root/.local/state/swarm /usr/local/lib/node_modules/swarm /run/netns ! -type d 2> /dev/null | head
find /sys/fs/cgroup /etc/needrestart -name 'swarm*'
ip -o link | grep -v -e ' lo:' -e ' en' || true
grep swarm /proc/mounts || true
pgrep -a '^(node|python|MainThread)' || true`

export const removal: Scenario = {
  name: 'removal',
  shows: 'uninstalling leaves no unit, process, package, cgroup, interface or data',
  spoilsGuest: 'always',
  async run({ guest }) {
    await guest.asOwner('sudo swarm service remove')
    await guest.asOwner('sudo swarm setup --remove --data')
    await guest.asOwner('sudo npm uninstall --global --offline swarm')
    assert.equal(await guest.run(LIST_LEFTOVERS_SCRIPT.trim()), '')
  }
}
