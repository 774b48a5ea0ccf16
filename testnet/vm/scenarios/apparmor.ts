/** Tests Swarm under Ubuntu's AppArmor policy, on a Debian guest. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { shellWord } from '../../../node/app/format/text.ts'
import type { Scenario } from '../scenario.ts'
import { image, requirements } from './contents.ts'
import { diagnose } from './diagnosis.ts'
import { expectTunnel } from './jobs.ts'

const PROFILES_DIR = join(import.meta.dirname, '../apparmor')

export const ubuntuProfiles: Scenario = {
  name: 'ubuntu-profiles',
  shows: "under profiles like Ubuntu's for bwrap and wg, jobs get a tunnel, packages and an image",
  spoilsGuest: 'failure',
  async run(site, file) {
    const { guest } = site
    await guest.run('mkdir /run/profiles')
    for (const name of readdirSync(PROFILES_DIR))
      await guest.run(`printf %s ${shellWord(readFileSync(join(PROFILES_DIR, name), 'utf8'))} > /run/profiles/${name}`)
    // Ubuntu loads its profiles before the node starts.
    await guest.run('apparmor_parser --replace /run/profiles/*; systemctl restart swarm')
    await site.waitUntilOffering()
    assert.deepEqual((await diagnose(guest)).errors, [])
    assert.match(await site.run({ command: ['cat', '/proc/self/attr/current'] }), /unpriv_bwrap.*\(enforce\)/)
    await expectTunnel(site)
    await requirements.run(site, file)
    await image.run(site, file)
    await guest.run('apparmor_parser --remove /run/profiles/*; systemctl restart swarm')
    await site.waitUntilOffering()
  }
}
