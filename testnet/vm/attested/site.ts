/**
 * The test environment for attestation: a VM with a provider image, and a requester node that has enrolled both the
 * image and the VM.
 */
import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { AttestationView } from '../../../node/jobs/attestation/schema.ts'
import { copyDisk } from '../build/disk.ts'
import { Host } from '../host.ts'
import { Lan } from '../lan.ts'
import type { ScenarioContext } from '../scenario.ts'
import { providerImage } from './image.ts'
import { VirtualMachine } from './virtual-machine.ts'

export interface AttestedSite extends AsyncDisposable {
  folder: string
  /** The folder with `image.efi` and `disk.img`. */
  built: string
  lan: Lan
  host: Host
  /**
   * The VM. It starts out powered off, with a join token on its operator disk, which the test uses to exchange files
   * with the guest.
   */
  machine: VirtualMachine
}

export async function createAttestedSite({ shell, file, scratch, logs }: ScenarioContext): Promise<AttestedSite> {
  const built = await providerImage(shell, file)
  await using resources = new AsyncDisposableStack()
  mkdirSync(logs, { recursive: true })
  const folder = mkdtempSync(join(scratch, 'site-'))
  resources.defer(() => rmSync(folder, { recursive: true, force: true }))
  const lan = resources.adopt(new Lan(folder, logs), (lan) => lan.close())
  const machine = resources.adopt(new VirtualMachine(shell, lan, folder, logs), (machine) => machine.cutPower())
  await copyDisk(shell, join(built, 'disk.img'), machine.bootDisk)
  await machine.prepare()
  await lan.ready(shell)
  const host = resources.adopt(new Host(shell, lan, folder, logs), (host) => host.close())

  await machine.switchOn()
  assert.match(await machine.untilOff(), /^identified/)
  writeFileSync(join(folder, 'machine.json'), await machine.read('machine.json'))
  await host.status()
  await host.swarm('attest', 'add-image', 'locked', join(built, 'image.efi'))
  await host.swarm('attest', 'add-machine', 'guest', join(folder, 'machine.json'))
  await machine.write('token', await host.swarm('token', 'create', '--attested'))
  const ownedResources = resources.move()
  return { folder, built, lan, host, machine, [Symbol.asyncDispose]: () => ownedResources.disposeAsync() }
}

/** Boots the VM, and returns the requester's verdict: `attested`, or the reason for rejection. */
export async function verdictOnBoot({ host, machine }: AttestedSite, flags: readonly string[] = []): Promise<string> {
  const verdicts = async (): Promise<Array<{ peer: string; reason?: string }>> => {
    const { attested, refused } = JSON.parse(await host.swarm('attest', '--json')) as AttestationView
    return [...attested, ...refused]
  }
  // Each boot has a new peer ID.
  const earlierPeers = new Set((await verdicts()).map(({ peer }) => peer))
  let verdict: { reason?: string } | undefined
  await machine.switchOn(flags)
  // Poll the status file first, which takes less CPU away from the guest than querying the node.
  await machine.until('its node runs', async () => (await machine.read('status')) === 'running')
  await machine.until('the requester has checked its quote', async () => {
    verdict = (await verdicts()).find(({ peer }) => !earlierPeers.has(peer))
    return verdict !== undefined
  })
  return verdict?.reason ?? 'attested'
}
