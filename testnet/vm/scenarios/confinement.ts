/** The node without root, and its monitor. */
import assert from 'node:assert/strict'
import type { Scenario } from '../scenario.ts'
import { say } from '../shell.ts'
import type { Site } from '../site.ts'

const MONITOR = 'systemctl show --value -p MainPID swarm'
const NODE = String.raw`ss -Hlntp 'sport = 4101' | grep -oPm1 'pid=\K\d+'`

/** Prints the real, effective, saved and file system uid of each process of the service with a TCP or UDP port. */
const LISTENERS = String.raw`for pid in $(ss -Hlntup | grep -oP 'pid=\K\d+' | sort -u); do
  if grep -q swarm.service /proc/$pid/cgroup; then grep ^Uid: /proc/$pid/status; fi
done`

export const confinement: Scenario = {
  name: 'confinement',
  shows: 'no port belongs to a process of root, not even 443; the service recovers if node or monitor is killed',
  spoilsGuest: 'failure',
  async run(site) {
    const { guest, host, shell } = site
    const listen = 'SWARM_LISTEN=/ip4/0.0.0.0/tcp/4101,/ip4/0.0.0.0/tcp/443/ws'
    await guest.asOwner('sudo swarm config set confine true')
    await guest.run(`systemctl set-environment ${listen}; systemctl restart swarm`)
    await site.offered()
    for (const [name, find] of Object.entries({ node: NODE, monitor: MONITOR })) {
      const { id } = await site.startSleeper()
      await expectNoRoot(site)
      const monitor = await guest.run(MONITOR)
      const node = await guest.run(NODE)
      say(`  kill -KILL of the ${name}`)
      await guest.run(`kill -KILL $(${find})`)
      const isNew = async () => !['0', monitor].includes(await guest.run(MONITOR))
      await shell.until('systemd starts the service again', isNew, 5 * 60_000)
      await guest.run(`test ! -e /proc/${node}; test ! -e /proc/${monitor}`)
      await site.offered()
      const { code, all } = await host.attempt('job', 'wait', id)
      assert.equal(code, 123, all)
      await site.expectNothingLeft()
    }
    await guest.run('systemctl stop swarm; systemctl unset-environment SWARM_LISTEN')
    if (!site.isConfined) await guest.asOwner('sudo swarm config set confine false')
    await guest.run('systemctl start swarm')
    await site.offered()
    assert.equal((await site.status()).confined === true, site.isConfined)
    await site.expectWorking()
  }
}

async function expectNoRoot({ guest }: Site): Promise<void> {
  const sockets = await guest.run('ss -Hlntup')
  const uids = await guest.run(LISTENERS)
  assert.match(sockets, /:443 /)
  assert.match(uids, /^Uid:/, sockets)
  assert.doesNotMatch(uids, /\b0\b/, sockets)
  assert.match(await guest.run(`cat /proc/$(${NODE})/status`), /^NoNewPrivs:\s+1\nSeccomp:\s+2$/m)
}
