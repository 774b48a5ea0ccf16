/** The machine goes down while a job runs. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createIdentity } from '../../../node/network/p2p/identity.ts'
import type { Scenario } from '../scenario.ts'
import type { Site } from '../site.ts'

export const reboot: Scenario = {
  name: 'reboot',
  shows: 'a reboot stops the job, its requester gets the saved file, and the node comes back',
  spoilsGuest: 'failure',
  async run(site) {
    const { guest, host } = site
    const { id, output } = await site.startSleeper()
    await guest.shutDown('reboot')
    const { code, all } = await host.attempt('job', 'wait', id)
    assert.notEqual(code, 0, all)
    assert.equal(readFileSync(join(output, 'guest', 'kept'), 'utf8'), 'kept\n')
    await guest.boot()
    await site.offered()
    await site.expectWorking()
  }
}

/** Changes a setting and bans somebody. Returns a check that the node is the same, and still knows both. */
export async function leaveMarks(site: Site): Promise<() => Promise<void>> {
  const { guest } = site
  const { peer } = await site.status()
  const banned = createIdentity().peer
  await guest.asOwner(`sudo swarm provider set --price 0.125 && sudo swarm ban ${banned}`)
  return async () => {
    assert.equal((await site.status()).peer, peer)
    assert.match((await guest.asOwner('sudo swarm config')).stdout, /priceMicroPerGpuHour +125000\b/)
    assert.match((await guest.asOwner('sudo swarm friends --json')).stdout, new RegExp(banned))
  }
}

export const powerCut: Scenario = {
  name: 'power-cut',
  shows: 'a setting and a ban from the last second survive a power cut; the lost job is reported and cleaned up',
  spoilsGuest: 'failure',
  async run(site) {
    const { guest, host } = site
    const { id } = await site.startSleeper()
    const expectMarks = await leaveMarks(site)
    await guest.cutPower()
    await guest.boot()
    await site.offered()
    await expectMarks()
    const { code, all } = await host.attempt('job', 'wait', id)
    assert.equal(code, 123, all)
    await site.expectNothingLeft()
    await site.expectWorking()
  }
}
