/** A machine with UEFI firmware and a software TPM. As for its operator, a FAT disk is the only way in and out. */
import { copyFileSync, existsSync, mkdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { GUEST, TAP } from '../addresses.ts'
import { Daemon } from '../daemon.ts'
import type { Lan } from '../lan.ts'
import { failure, say, type Shell } from '../shell.ts'

export const FIRMWARE = '/usr/share/OVMF/OVMF_CODE_4M.fd'
const VARIABLES = '/usr/share/OVMF/OVMF_VARS_4M.fd'
const SCRATCH_BYTES = 8 * 2 ** 30

const MACHINE = [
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

  /** What firmware and guest have written to the serial port since the last boot. */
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
    await this.nameScratch('swarm-scratch')
  }

  async nameScratch(name: string): Promise<void> {
    await this.#shell.run(['sh', '-c', `echo name=${name} | sfdisk --quiet --label gpt "$0"`, this.scratchDisk])
  }

  async write(name: string, text: string): Promise<void> {
    const file = join(this.#folder, 'file')
    writeFileSync(file, text)
    await this.#shell.run(['mcopy', '-o', '-i', this.operatorDisk, file, `::${name}`])
  }

  /** Empty if the operator's disk has no such file. */
  async read(name: string): Promise<string> {
    return (await this.#shell.attempt(['mtype', '-i', this.operatorDisk, `::${name}`], { quiet: true })).stdout
  }

  /** @param flags more flags of qemu */
  async switchOn(flags: readonly string[] = []): Promise<void> {
    await this.cutPower()
    say('  booting')
    await this.write('status', '')
    const variables = join(this.#folder, 'variables.fd')
    const socket = join(this.#folder, 'tpm.sock')
    const log = join(this.#logs, 'console.log')
    copyFileSync(VARIABLES, variables)
    for (const path of [socket, log]) rmSync(path, { force: true })
    const chip = ['--tpmstate', `dir=${join(this.#folder, 'tpm')}`, '--ctrl', `type=unixio,path=${socket}`]
    this.#tpm = new Daemon(['swtpm', 'socket', '--tpm2', ...chip], join(this.#logs, 'swtpm.log'))
    await this.#tpm.until(this.#shell, 'the TPM listens', () => existsSync(socket))
    const disks = [this.bootDisk, this.operatorDisk, this.scratchDisk]
    const files = [
      ...['-chardev', `socket,id=chip,path=${socket}`, '-drive', `if=pflash,format=raw,file=${variables}`],
      ...disks.flatMap((disk) => ['-drive', `if=virtio,format=raw,file=${disk}`])
    ]
    this.#qemu = new Daemon(this.#lan.inside(['qemu-system-x86_64', ...MACHINE, ...files, ...flags]), log)
  }

  /** Waits until the machine has switched itself off or restarts, and returns its status. */
  async untilOff(): Promise<string> {
    await this.#shell.until('the machine is off', async () => this.#qemu?.runs !== true)
    return await this.read('status')
  }

  /** Like `Shell.until`, but fails as soon as the machine is off. */
  async until(what: string, holds: () => Promise<boolean>): Promise<void> {
    await this.#shell.until(what, async () => {
      const wasOn = this.#qemu?.runs === true
      if (await holds()) return true
      if (!wasOn) throw failure(`the machine went off before ${what}: ${await this.read('status')}`, this.console)
      return false
    })
  }

  async cutPower(): Promise<void> {
    await this.#qemu?.stop('SIGKILL')
    await this.#tpm?.stop()
  }
}
