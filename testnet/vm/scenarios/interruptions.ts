/** Tests that the machine's own automation does not interrupt a job: restarts after upgrades, and suspend. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { shellWord } from '../../../node/core/text/shell-word.ts'
import { ROOT } from '../../../node/core/installation.ts'
import { OWNER } from '../build/base.ts'
import { CLOSE_LID_SCRIPT, OPEN_LID_SCRIPT } from '../lid.ts'
import type { Scenario } from '../scenario.ts'
import { printProgress } from '../shell.ts'
import type { Site } from '../site.ts'
import { NODE_PID_COMMAND } from './confinement.ts'

const INVOCATION_COMMAND = 'systemctl show --value -p InvocationID swarm'
const EXCLUSION = '/etc/needrestart/conf.d/swarm.conf'

/** Replaces a library of the node as dpkg does, and runs needrestart in Ubuntu Server's automatic mode. */
const UPGRADE_SCRIPT = `library=$(realpath /usr/lib/x86_64-linux-gnu/libstdc++.so.6)
cp $library $library.new; mv $library.new $library; needrestart -l -r a 2>&1`

export const needrestart: Scenario = {
  name: 'needrestart',
  shows: 'an upgraded library does not restart the service; a service of an older version gets that exclusion',
  spoilsGuest: 'failure',
  async run(site) {
    const { guest, host } = site
    const { id } = await site.startSleeper()
    const invocation = await guest.run(INVOCATION_COMMAND)
    assert.match(await guest.run(UPGRADE_SCRIPT), /deferred:[^]*systemctl restart swarm\.service/)
    assert.equal(await guest.run(INVOCATION_COMMAND), invocation)
    await guest.run('pgrep -fx "sleep 1500"')
    await host.attempt('cancel', id)
    await site.expectNothingLeft()

    printProgress('  without the exclusion, as older versions installed it')
    await guest.run(`rm ${EXCLUSION}; ${UPGRADE_SCRIPT}`)
    assert.notEqual(await guest.run(INVOCATION_COMMAND), invocation)
    await site.waitUntilOffering()
    await guest.run(`test -s ${EXCLUSION}`)
  }
}

/** Nothing would wake the guest, so the last step of a suspend only leaves a mark. */
const MARK_SUSPEND_SCRIPT = String.raw`mkdir -p /run/systemd/system/systemd-suspend.service.d
printf '[Service]\nExecStart=\nExecStart=touch /run/suspended\n' > /run/systemd/system/systemd-suspend.service.d/mark.conf
systemctl daemon-reload`

/** Lets the owner suspend the machine, as polkit does for a user who sits at it. */
const SUSPEND_RULE = `polkit.addRule(function (action) {
  if (action.id == 'org.freedesktop.login1.suspend') return polkit.Result.YES
})`
const SUSPEND_RULE_FILE = '/etc/polkit-1/rules.d/suspend.rules'

/** What a desktop does when nobody types. */
const IDLE_SUSPEND_COMMAND = `runuser -u ${OWNER} -- busctl --allow-interactive-authorization=no call \\
  org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager Suspend b false`

export const sleep: Scenario = {
  name: 'sleep',
  shows: 'only a lease blocks suspend, and not that of the lid or of `-i`; a crash or the setting ends that',
  everywhere: true,
  spoilsGuest: 'failure',
  async run(site) {
    const { guest, host, shell } = site
    await guest.run(MARK_SUSPEND_SCRIPT)
    await guest.run(`printf %s ${shellWord(SUSPEND_RULE)} > ${SUSPEND_RULE_FILE}; systemctl restart polkit`)
    await expectInhibitor(site, false)
    const { id } = await site.startSleeper()
    await expectInhibitor(site, true)
    assert.match((await guest.attempt(IDLE_SUSPEND_COMMAND)).all, /denied|authentication required/)
    await guest.run('test ! -e /run/suspended')
    await expectSuspend(site, 'systemctl suspend -i')
    await expectSuspend(site, CLOSE_LID_SCRIPT)
    await guest.run(OPEN_LID_SCRIPT)
    await expectInhibitor(site, true)
    await host.attempt('cancel', id)
    await expectInhibitor(site, false)
    await expectSuspend(site, IDLE_SUSPEND_COMMAND)
    await guest.run(`rm ${SUSPEND_RULE_FILE}`)

    printProgress('  kill -KILL of the node')
    const killed = await site.startSleeper()
    await expectInhibitor(site, true)
    await guest.asOwner('sudo swarm config set keepAwake false')
    const invocation = await guest.run(INVOCATION_COMMAND)
    await guest.run(`kill -KILL $(${NODE_PID_COMMAND})`)
    await expectInhibitor(site, false)
    const hasRestarted = async () => !['', invocation].includes(await guest.run(INVOCATION_COMMAND))
    await shell.until('systemd starts the service again', hasRestarted, 5 * 60_000)
    await site.waitUntilOffering()
    await host.attempt('job', 'wait', killed.id)

    printProgress('  with keepAwake false')
    const unprotected = await site.startSleeper()
    await expectInhibitor(site, false)
    await host.attempt('cancel', unprotected.id)
    await guest.asOwner('sudo swarm config set keepAwake true && sudo systemctl restart swarm')
    await site.waitUntilOffering()
  }
}

/** The inhibitor and what it imports, below `node/machine/privileged`. */
const INHIBITOR_FILES = ['host/sleep-inhibitor.ts', 'host/awake.ts', 'host/command.ts', 'host/user.ts', 'error.ts']

export const sleepRefused: Scenario = {
  name: 'sleep-refused',
  shows: 'a user whom logind refuses the sleep inhibitor learns why; without logind, nothing is reported',
  spoilsGuest: 'failure',
  async run({ guest }) {
    // A second node would take many minutes to install, so this runs the inhibitor alone.
    for (const name of INHIBITOR_FILES) {
      const text = readFileSync(join(ROOT, 'node/machine/privileged', name), 'utf8')
      await guest.run(`mkdir -p /tmp/code/${dirname(name)}; printf %s ${shellWord(text)} > /tmp/code/${name}`)
    }
    const program = `const { SleepInhibitor } = await import(process.argv[1])
      console.log(await new SleepInhibitor().set(true) ?? 'no problem'); process.exit()`
    const command = `node --input-type=module --eval ${shellWord(program)} /tmp/code/host/sleep-inhibitor.ts`
    assert.match((await guest.asOwner(command)).stdout, /Failed to inhibit: .*(denied|authentication)/)
    await guest.run('systemctl mask --runtime --now systemd-logind')
    assert.equal(await guest.run(command), 'no problem')
    await guest.run('systemctl unmask --runtime systemd-logind; systemctl start systemd-logind; rm -r /tmp/code')
  }
}

async function expectInhibitor({ guest, shell }: Site, isHeld: boolean): Promise<void> {
  const isAsExpected = async () =>
    /^Swarm .* sleep .* block(-weak)?$/m.test(await guest.run('systemd-inhibit --list')) === isHeld
  await shell.until(`the sleep inhibitor is ${isHeld ? 'held' : 'released'}`, isAsExpected, 120_000)
}

async function expectSuspend({ guest, shell }: Site, script: string): Promise<void> {
  printProgress(`  ${script}`)
  await guest.run(script)
  const hasSuspended = async () => (await guest.attempt('rm /run/suspended')).code === 0
  await shell.until('the guest suspends', hasSuspended, 120_000)
}
