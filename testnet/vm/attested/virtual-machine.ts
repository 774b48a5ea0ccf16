/**
 * A qemu VM with UEFI firmware and a software TPM. The test, like a real operator, can exchange data with it only
 * through a FAT disk, the operator disk.
 */
import { copyFileSync, existsSync, mkdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { GUEST, TAP } from '../addresses.ts'
import { Daemon } from '../daemon.ts'
import type { Lan } from '../lan.ts'
import { vmTestError, printProgress, type Shell } from '../shell.ts'

export const FIRMWARE = '/usr/share/OVMF/OVMF_CODE_4M.fd'
const UEFI_VARS_TEMPLATE = '/usr/share/OVMF/OVMF_VARS_4M.fd'
const SCRATCH_BYTES = 8 * 2 ** 30

const QEMU_FLAGS = [
  ...['-machine', 'q35', '-accel', 'tcg,thread=single,tb-size=1024', '-cpu', 'Nehalem', '-m', '3072'],
  ...['-nodefaults', '-display', 'none', '-no-reboot', '-serial', 'stdio', '-device', 'virtio-rng-pci'],
  ...['-netdev', `tap,id=lan,ifname=${TAP},script=no,downscript=no`, '-device', 'virtio-net-pci,netdev=lan,romfile='],
  ...['-tpmdev', 'emulator,id=tpm,chardev=chip', '-device', 'tpm-tis,tpmdev=tpm'],
  ...['-drive', `if=pflash,format=raw,readonly=on,file=${FIRMWARE}`]
]

export class VirtualMachine {
  readonly bootDisk: string
  readonly operatorDisk: string
  readonly scratchDisk: string
  readonly #shell: Shell
  readonly #lan: Lan
  readonly #folder: string
  readonly #logs: string
  #tpm: Daemon | undefined
  #qemu: Daemon | undefined

  constructor(shell: Shell, lan: Lan, folder: string, logs: string) {
    this.#shell = shell
    this.#lan = lan
    this.#folder = folder
    this.#logs = logs
    this.bootDisk = join(folder, 'boot.img')
    this.operatorDisk = join(folder, 'operator.img')
    this.scratchDisk = join(folder, 'scratch.img')
  }

  /** The serial console output of the firmware and the guest since the last boot. */
  get console(): string {
    return this.#qemu?.output ?? ''
  }

  /** Prepares the disks as docs/providers/attested-image.md says. */
  async prepare(): Promise<void> {
    mkdirSync(join(this.#folder, 'tpm'))
    await this.#shell.run(['mkfs.vfat', '-n', 'SWARM', '-C', this.operatorDisk, '1024'])
    await this.write('network', `address=${GUEST}/24\n`)
    writeFileSync(this.scratchDisk, '')
    truncateSync(this.scratchDisk, SCRATCH_BYTES)
    await this.labelScratchPartition('swarm-scratch')
  }

  async labelScratchPartition(name: string): Promise<void> {
    await this.#shell.run(['sh', '-c', `echo name=${name} | sfdisk --quiet --label gpt "$0"`, this.scratchDisk])
  }

  async write(name: string, text: string): Promise<void> {
    const file = join(this.#folder, 'file')
    writeFileSync(file, text)
    await this.#shell.run(['mcopy', '-o', '-i', this.operatorDisk, file, `::${name}`])
  }

  /** Reads a file from the operator disk. Returns an empty string if it does not exist. */
  async read(name: string): Promise<string> {
    return (await this.#shell.attempt(['mtype', '-i', this.operatorDisk, `::${name}`], { quiet: true })).stdout
  }

  /** @param flags extra qemu flags */
  async switchOn(flags: readonly string[] = []): Promise<void> {
    await this.cutPower()
    printProgress('  booting')
    await this.write('status', '')
    const variables = join(this.#folder, 'variables.fd')
    const socket = join(this.#folder, 'tpm.sock')
    const log = join(this.#logs, 'console.log')
    copyFileSync(UEFI_VARS_TEMPLATE, variables)
    for (const path of [socket, log]) rmSync(path, { force: true })
    const tpmFlags = ['--tpmstate', `dir=${join(this.#folder, 'tpm')}`, '--ctrl', `type=unixio,path=${socket}`]
    this.#tpm = new Daemon(['swtpm', 'socket', '--tpm2', ...tpmFlags], join(this.#logs, 'swtpm.log'))
    await this.#tpm.until(this.#shell, 'the TPM listens', () => existsSync(socket))
    const disks = [this.bootDisk, this.operatorDisk, this.scratchDisk]
    const fileFlags = [
      ...['-chardev', `socket,id=chip,path=${socket}`, '-drive', `if=pflash,format=raw,file=${variables}`],
      ...disks.flatMap((disk) => ['-drive', `if=virtio,format=raw,file=${disk}`])
    ]
    this.#qemu = new Daemon(this.#lan.inside(['qemu-system-x86_64', ...QEMU_FLAGS, ...fileFlags, ...flags]), log)
  }

  /** Waits until the VM powers off or reboots, and returns the contents of its `status` file. */
  async untilOff(): Promise<string> {
    await this.#shell.until('the machine is off', async () => this.#qemu?.isRunning !== true)
    return await this.read('status')
  }

  /** Like `Shell.until`, but fails as soon as the VM is off. */
  async until(description: string, condition: () => Promise<boolean>): Promise<void> {
    await this.#shell.until(description, async () => {
      const wasOn = this.#qemu?.isRunning === true
      if (await condition()) return true
      if (!wasOn)
        throw vmTestError(`the machine went off before ${description}: ${await this.read('status')}`, this.console)
      return false
    })
  }

  async cutPower(): Promise<void> {
    await this.#qemu?.stop('SIGKILL')
    await this.#tpm?.stop()
  }
}
