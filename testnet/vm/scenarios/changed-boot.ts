/** Tests that any boot change an operator can make is either rejected by attestation or has no effect. */
import assert from 'node:assert/strict'
import { closeSync, openSync, readFileSync, statSync, writeFileSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { GUEST } from '../addresses.ts'
import { type AttestedSite, createAttestedSite, verdictOnBoot } from '../attested/site.ts'
import { copyDisk } from '../build/disk.ts'
import type { ImageScenario } from '../scenario.ts'
import { printProgress, type Shell } from '../shell.ts'

/** The offsets of the EFI system partition and the root partition, as set by the image build script pack.sh. */
const ESP_START = '1M'
const ROOT_START = 129 * 2 ** 20
const POWEROFF_UNIT_BASE64 = Buffer.from('[Service]\nExecStart=poweroff -f\n').toString('base64')

interface BootChange {
  /** A description of the change. */
  what: string
  /** Extra qemu flags. */
  flags?: string[]
  /** Files for the EFI partition, in /EFI/BOOT. */
  files?: (image: Buffer) => Record<string, Buffer>
  /** The expected attestation result: `attested`, or the reason for rejection. */
  verdict: RegExp
}

const BOOT_CHANGES: BootChange[] = [
  {
    what: 'an image with another command line',
    files: (image) => ({
      'BOOTX64.EFI': Buffer.from(image.toString('latin1').replace('quiet panic=10', 'quiet panic=11'), 'latin1')
    }),
    verdict: /PCR (4|11)\b/
  },
  {
    what: 'a kernel option in SMBIOS',
    flags: ['-smbios', 'type=11,value=io.systemd.stub.kernel-cmdline-extra=panic=11'],
    verdict: /PCR 12\b/
  },
  {
    what: 'a credential on the EFI partition',
    files: () => ({ 'BOOTX64.EFI.extra.d/one.cred': Buffer.from('one') }),
    verdict: /PCR 12\b/
  },
  {
    what: 'an extension on the EFI partition',
    files: () => ({ 'BOOTX64.EFI.extra.d/one.sysext.raw': Buffer.from('one') }),
    verdict: /PCR 13\b/
  },
  { what: 'a network card with an option ROM', flags: ['-device', 'virtio-net-pci,addr=10'], verdict: /PCR [12]\b/ },
  { what: 'more memory, which this firmware does not measure', flags: ['-m', '3584'], verdict: /^attested$/ },
  {
    what: 'a systemd unit in SMBIOS, which nothing reads',
    flags: [
      '-smbios',
      `type=11,value=io.systemd.credential.binary:systemd.extra-unit.default.target=${POWEROFF_UNIT_BASE64}`
    ],
    verdict: /^attested$/
  }
]

async function bootWith(shell: Shell, site: AttestedSite, { what, flags, files, verdict }: BootChange): Promise<void> {
  const { machine, built, folder } = site
  printProgress(`  ${what}`)
  await machine.cutPower()
  await copyDisk(shell, join(built, 'disk.img'), machine.bootDisk)
  const esp = ['-i', `${machine.bootDisk}@@${ESP_START}`]
  await shell.run(['mmd', ...esp, '::EFI/BOOT/BOOTX64.EFI.extra.d'])
  for (const [name, content] of Object.entries(files?.(readFileSync(join(built, 'image.efi'))) ?? {})) {
    writeFileSync(join(folder, 'added'), content)
    await shell.run(['mcopy', '-o', ...esp, join(folder, 'added'), `::EFI/BOOT/${name}`])
  }
  const actualVerdict = await verdictOnBoot(site, flags)
  printProgress(`    ${actualVerdict}`)
  assert.match(actualVerdict, verdict, `${what}: ${actualVerdict}`)
}

export const changedBoot: ImageScenario = {
  name: 'changed-boot',
  shows: 'another image, kernel options, files for the stub and an option ROM are refused',
  async runAlone(context) {
    await using site = await createAttestedSite(context)
    for (const change of BOOT_CHANGES) await bootWith(context.shell, site, change)
  }
}

export const badDisks: ImageScenario = {
  name: 'bad-disks',
  shows: 'the image stops at an unmarked scratch disk, a setting in the network file, and a changed root',
  async runAlone(context) {
    await using site = await createAttestedSite(context)
    const { machine } = site
    await machine.labelScratchPartition('photos')
    const { mtimeMs } = statSync(machine.scratchDisk)
    await machine.switchOn()
    assert.match(await machine.untilOff(), /^failed: exactly one GPT partition must be named swarm-scratch, not 0/)
    assert.equal(statSync(machine.scratchDisk).mtimeMs, mtimeMs)

    await machine.write('network', `address=${GUEST}/24\nSWARM_SANDBOX=process\n`)
    await machine.switchOn()
    assert.match(await machine.untilOff(), /^failed: the file network/)

    // erofs ignores its first kilobyte, so only dm-verity can notice.
    const disk = openSync(machine.bootDisk, 'r+')
    writeSync(disk, 'x', ROOT_START + 100)
    closeSync(disk)
    await machine.switchOn()
    assert.equal(await machine.untilOff(), '')
  }
}
