/**
 * Tests a reboot and a power cut while a job is running. Exit code 123 of `swarm job wait` means that the job's
 * provider was lost.
 */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createIdentity } from '../../../node/network/p2p/identity.ts'
import type { ReceiptJson } from '../../../node/app/schema/receipts.ts'
import { NODE_FLAGS } from '../addresses.ts'
import { SMALL_JOB_FLAGS } from '../host.ts'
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
    await site.waitUntilOffering()
    await site.expectWorking()
  }
}

/** Changes a setting and bans a peer. Returns a check that the node still has its identity, the setting and the ban. */
export async function changePersistentState(site: Site): Promise<() => Promise<void>> {
  const { guest } = site
  const { peer } = await site.status()
  const banned = createIdentity().peer
  await guest.asOwner(`sudo swarm provider set --price 0.125 && sudo swarm ban ${banned}`)
  return async () => {
    assert.equal((await site.status()).peer, peer)
    assert.match((await guest.asOwner('sudo swarm config')).stdout, /price-micro-per-gpu-hour +125000\b/)
    assert.match((await guest.asOwner('sudo swarm friends --json')).stdout, new RegExp(banned))
  }
}

/** Submits a job from the guest to the host. Returns a check that the guest still has the result and the receipt. */
async function receiveResult(site: Site): Promise<() => Promise<void>> {
  const { guest, host } = site
  await host.swarm('provider', 'set', '--allow', (await site.status()).peer)
  const flags = [...SMALL_JOB_FLAGS, '--only', (await host.status()).peer, '--output', '../numbers']
  await guest.asOwner(`mkdir -p empty; cd empty; sudo swarm run ${flags.join(' ')} -- sh -c 'seq 200000 | split'`)
  const receipts = async (): Promise<ReceiptJson[]> =>
    (JSON.parse((await guest.asOwner('sudo swarm receipts --json')).stdout) as { receipts: ReceiptJson[] }).receipts
  const signedReceipts = (await receipts()).filter(({ role, signed }) => role === 'requester' && signed === 'both')
  assert.notEqual(signedReceipts.length, 0)
  return async () => {
    await guest.asOwner(`sudo bash -c 'cat numbers/host/x* | cmp - <(seq 200000)'`)
    assert.partialDeepStrictEqual(await receipts(), signedReceipts)
  }
}

/** Starts a second node, which has to copy its code. Returns a check that it starts again, from an intact copy. */
async function startFirstTime({ guest }: Site): Promise<() => Promise<void>> {
  const swarm = 'XDG_STATE_HOME=/root/first/state SWARM_DATA_DIR=/root/first/data swarm'
  // Under emulation, a first start can take longer than `--detach` waits.
  const start = `: > /run/first.log
    unshare --net sh -ec 'ip link set lo up; ${swarm} start --no-offer ${NODE_FLAGS.join(' ')}' &> /run/first.log &
    until grep -q ^running /run/first.log; do kill -0 $! || { cat /run/first.log; exit 1; }; sleep 2; done`
  const checksum = "find /root/first/state -path '*/dist/bundle/*' -type f | sort | xargs cat | cksum"
  await guest.run(start)
  const intact = await guest.run(checksum)
  return async () => {
    await guest.run(`${start}; ${swarm} stop`)
    assert.equal(await guest.run(checksum), intact)
  }
}

export const powerCut: Scenario = {
  name: 'power-cut',
  shows:
    'a setting, a ban, and a result with its receipt survive a power cut; the lost job is reported and cleaned up, and a new node starts again',
  spoilsGuest: 'failure',
  async run(site) {
    const { guest, host } = site
    const { id } = await site.startSleeper()
    // From here on, data reaches the disk only on an explicit sync, however long the guest takes.
    await guest.run('sync; sysctl vm.dirty_writeback_centisecs=0; mount -o remount,commit=3600 /')
    const expectResult = await receiveResult(site)
    const expectSecondStart = await startFirstTime(site)
    const expectStateKept = await changePersistentState(site)
    await guest.cutPower()
    await guest.boot()
    await site.waitUntilOffering()
    await expectStateKept()
    await expectResult()
    const { code, all } = await host.attempt('job', 'wait', id)
    assert.equal(code, 123, all)
    await site.expectNothingLeft()
    await site.expectWorking()
    await expectSecondStart()
  }
}
