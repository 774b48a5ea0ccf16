/**
 * Tests the commands that the owner of a new provider runs. Exit code 121 of `swarm run` means that no provider was
 * found.
 */
import assert from 'node:assert/strict'
import { SMALL_JOB_FLAGS } from '../host.ts'
import type { Scenario } from '../scenario.ts'
import { printProgress } from '../shell.ts'
import { DATA_DIR, MEMORY_MIB, ON_GUEST_FLAGS } from '../site.ts'
import { diagnose } from './diagnosis.ts'

export const setup: Scenario = {
  name: 'setup',
  shows: 'set-up has installed what a new system lacks, and needs no network a second time',
  async run({ guest }) {
    const { packages } = JSON.parse(await guest.run(`cat ${DATA_DIR}/setup.json`)) as { packages: string[] }
    for (const name of ['wireguard-tools', 'bubblewrap', 'nftables']) assert.ok(packages.includes(name), name)
    const { stdout } = await guest.asOwner('sudo swarm setup --json')
    assert.deepEqual((JSON.parse(stdout) as { installed: string[] }).installed, [])
  }
}

export const doctor: Scenario = {
  name: 'doctor',
  shows: "doctor finds no error, with the kernel's WireGuard, cgroup v2 and AppArmor",
  everywhere: true,
  async run({ guest }) {
    const systemInfoScript =
      'uname -r; python3 -V; cat /sys/module/apparmor/parameters/enabled; stat -fc %T /sys/fs/cgroup'
    const [kernel, python, ...rest] = (await guest.run(systemInfoScript)).split('\n')
    printProgress(`  Linux ${kernel}, ${python}`)
    assert.deepEqual(rest, ['Y', 'cgroup2fs'])
    const { can, errors, of } = await diagnose(guest)
    assert.deepEqual(errors, [])
    assert.deepEqual(can, { request: true, provide: true })
    assert.match(of('system')[0]?.text ?? '', /WireGuard \(kernel\).*cgroups \(v2\)/)
  }
}

export const service: Scenario = {
  name: 'service',
  shows: "jobs stay in the unit's cgroup, also after a reload; `swarm status` without sudo points to the service",
  async run(site) {
    const { guest, host } = site
    const { id } = await site.startSleeper()
    await guest.run('systemctl daemon-reload')
    const cgroup = await guest.run("cut -d: -f3 /proc/$(pgrep -xf 'sleep 1500')/cgroup")
    const limits = await guest.run(`cd /sys/fs/cgroup${cgroup}; cat memory.max ../memory.max 2> /dev/null || true`)
    await host.swarm('job', 'stop', id)
    await site.expectNothingLeft()
    assert.match(cgroup, /^\/system\.slice\/swarm\.service\/./)
    assert.ok(limits.split('\n').includes(String(MEMORY_MIB * 2 ** 20)), `the job's memory limits are ${limits}`)
    assert.equal(await guest.run('systemctl show --value -p Delegate swarm'), 'yes')
    assert.match((await guest.attemptAsOwner('swarm status')).all, /runs as root[^]*sudo swarm /)
  }
}

export const bugReport: Scenario = {
  name: 'bug-report',
  shows: '`swarm doctor --report` has the error of a service that cannot start',
  spoilsGuest: 'failure',
  async run(site) {
    const { guest } = site
    await guest.run('systemctl set-environment SWARM_MEMORY_MIB=lots; systemctl restart swarm')
    await assert.rejects(site.waitUntilOffering(), /the service does not start/)
    await guest.run('systemctl stop swarm; systemctl unset-environment SWARM_MEMORY_MIB')
    await guest.attemptAsOwner('sudo swarm doctor --report /tmp/report.json')
    const { node } = JSON.parse(await guest.run('cat /tmp/report.json')) as { node: { loggedErrors: string[][] } }
    assert.deepEqual(node.loggedErrors.at(-1), ['is not accepted'])
    await guest.run('systemctl start swarm')
    await site.waitUntilOffering()
  }
}

export const ownJobs: Scenario = {
  name: 'allow-me',
  shows: '`--allow me` keeps others out, and not the owner',
  spoilsGuest: 'failure',
  async run(site) {
    const { guest, host } = site
    const { peer } = await host.status()
    await guest.asOwner(`sudo swarm provider set --allow me --disallow ${peer}`)
    assert.equal((await site.submit({ command: ['true'] })).code, 121)
    const run = `sudo swarm run ${[...SMALL_JOB_FLAGS, ...ON_GUEST_FLAGS].join(' ')} -- expr 6 + 36`
    assert.match((await guest.asOwner(`mkdir -p work; cd work; ${run}`)).stdout, /\b42$/m)
    await guest.asOwner(`sudo swarm provider set --allow ${peer}`)
    await site.waitUntilOffering()
  }
}
