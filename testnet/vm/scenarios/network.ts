/** Tests internet access for jobs, with and without the ufw firewall. */
import assert from 'node:assert/strict'
import { GUEST, HOST, INTERNET, WEB_NAME } from '../addresses.ts'
import type { Job } from '../host.ts'
import type { Scenario } from '../scenario.ts'
import type { Site } from '../site.ts'
import { diagnose } from './diagnosis.ts'
import { expectTunnel } from './jobs.ts'

/** Every probed address has a listener: the test web server, the guest's sshd, and the host's node. */
const PROBE_SCRIPT = `
import socket
for name, at in ('web', ('${WEB_NAME}', 80)), ('address', ('${INTERNET}', 80)), ('provider', ('${GUEST}', 22)), ('lan', ('${HOST}', 4101)):
    try:
        socket.create_connection(at, 20)
        print('reached', name)
    except OSError as error:
        print('missed', name, error)
`
const WITHOUT_EGRESS: Job = { files: { 'main.py': PROBE_SCRIPT } }
const WITH_EGRESS: Job = { ...WITHOUT_EGRESS, flags: ['--egress', 'internet'] }

async function expectReached(site: Site, job: Job, names: readonly string[]): Promise<void> {
  const stdout = await site.run(job)
  assert.equal(stdout.match(/(reached|missed) /g)?.length, 4, stdout)
  assert.deepEqual(stdout.match(/(?<=reached )\w+/g) ?? [], names, stdout)
}

export const egress: Scenario = {
  name: 'egress',
  shows: 'a job reaches the internet only if it asks to, and never the provider or its LAN',
  async run(site) {
    await expectReached(site, WITH_EGRESS, ['web', 'address'])
    await expectReached(site, WITHOUT_EGRESS, [])
    await site.expectNothingLeft()
  }
}

export const firewall: Scenario = {
  name: 'firewall',
  shows: "ufw, switched on later, is noticed before a job is taken; tunnels pass it; doctor's ufw commands open it",
  spoilsGuest: 'failure',
  async run(site) {
    const { guest } = site
    await guest.asOwner('sudo ufw --force enable')
    const refused = await site.submit(WITH_EGRESS)
    // Either no provider bids (exit code 121), or the guest detects the firewall before it starts the program (122).
    assert.ok(refused.code === 121 || refused.code === 122, refused.all)
    await expectTunnel(site)

    const blockedDiagnosis = await diagnose(guest)
    assert.ok(blockedDiagnosis.can.provide, 'jobs without egress can still run')
    const fixCommand = blockedDiagnosis.of('egress')[0]?.fix ?? ''
    assert.match(fixCommand, /ufw route allow/)
    await guest.asOwner(fixCommand)
    const findingsAfterFix = (await diagnose(guest)).of('egress')
    assert.deepEqual(
      findingsAfterFix.map(({ severity }) => severity),
      ['ok'],
      JSON.stringify(findingsAfterFix)
    )
    await site.waitUntilOffering(WITH_EGRESS.flags)
    await expectReached(site, WITH_EGRESS, ['web', 'address'])
    await guest.asOwner('sudo ufw disable')
  }
}
