/**
 * Tests confinement, in which the node runs without root under a privileged monitor process. Exit code 123 of `swarm
 * job wait` means that the job's provider was lost.
 */
import assert from 'node:assert/strict'
import type { Scenario } from '../scenario.ts'
import { printProgress } from '../shell.ts'
import type { Site } from '../site.ts'

const MONITOR_PID_COMMAND = 'systemctl show --value -p MainPID swarm'
export const NODE_PID_COMMAND = String.raw`ss -Hlntp 'sport = 4101' | grep -oPm1 'pid=\K\d+'`

/** Prints the real, effective, saved and file system uid of each process of the service with a TCP or UDP port. */
const LISTENER_UIDS_SCRIPT = String.raw`for pid in $(ss -Hlntup | grep -oP 'pid=\K\d+' | sort -u); do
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
    await site.waitUntilOffering()
    for (const [name, pidCommand] of Object.entries({ node: NODE_PID_COMMAND, monitor: MONITOR_PID_COMMAND })) {
      const { id } = await site.startSleeper()
      await expectNoRoot(site)
      const monitorPid = await guest.run(MONITOR_PID_COMMAND)
      const nodePid = await guest.run(NODE_PID_COMMAND)
      printProgress(`  kill -KILL of the ${name}`)
      await guest.run(`kill -KILL $(${pidCommand})`)
      const hasRestarted = async () => !['0', monitorPid].includes(await guest.run(MONITOR_PID_COMMAND))
      await shell.until('systemd starts the service again', hasRestarted, 5 * 60_000)
      await guest.run(`test ! -e /proc/${nodePid}; test ! -e /proc/${monitorPid}`)
      await site.waitUntilOffering()
      const { code, all } = await host.attempt('job', 'wait', id)
      assert.equal(code, 123, all)
      await site.expectNothingLeft()
    }
    await guest.run('systemctl stop swarm; systemctl unset-environment SWARM_LISTEN')
    if (!site.isConfined) await guest.asOwner('sudo swarm config set confine false')
    await guest.run('systemctl start swarm')
    await site.waitUntilOffering()
    assert.equal((await site.status()).confined === true, site.isConfined)
    await site.expectWorking()
  }
}

async function expectNoRoot({ guest }: Site): Promise<void> {
  const sockets = await guest.run('ss -Hlntup')
  const uids = await guest.run(LISTENER_UIDS_SCRIPT)
  assert.match(sockets, /:443 /)
  assert.match(uids, /^Uid:/, sockets)
  assert.doesNotMatch(uids, /\b0\b/, sockets)
  assert.match(await guest.run(`cat /proc/$(${NODE_PID_COMMAND})/status`), /^NoNewPrivs:\s+1\nSeccomp:\s+2$/m)
}
