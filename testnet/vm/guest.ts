/** A Debian VM under qemu, without KVM. Commands run in it over ssh. */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { shellWord } from '../../node/app/format/text.ts'
import { GUEST, TAP } from './addresses.ts'
import { OWNER } from './build/base.ts'
import type { Disk } from './build/disk.ts'
import { Daemon } from './daemon.ts'
import type { Lan } from './lan.ts'
import { LID_KERNEL_FLAG, LID_TABLE } from './lid.ts'
import { type CommandResult, type RunOptions, printProgress, type Shell, assertSucceeded } from './shell.ts'

/** All flags after the first three only speed up emulation or allow for its slowness. */
const KERNEL_FLAGS =
  'root=/dev/vda ro console=ttyS0 quiet mitigations=off cryptomgr.notests nowatchdog tsc=reliable ' +
  'norandmaps init_on_alloc=0 preempt=none systemd.show_status=1 systemd.default_timeout_start_sec=600'

/** Nehalem is the oldest CPU model on which NumPy runs, and the fastest to emulate. */
const QEMU_FLAGS = [
  ...['-accel', 'tcg,thread=single,tb-size=1024', '-cpu', 'Nehalem', '-smp', '1', '-m', '3072'],
  ...['-nodefaults', '-display', 'none', '-no-reboot', '-serial', 'stdio', '-device', 'virtio-rng-pci'],
  ...['-netdev', `tap,id=lan,ifname=${TAP},script=no,downscript=no`, '-device', 'virtio-net-pci,netdev=lan,romfile=']
]

export class Guest {
  readonly disk: Disk
  readonly #shell: Shell
  readonly #lan: Lan
  readonly #logs: string
  #qemu: Daemon | undefined
  /** One ssh master connection shared by all commands, since a login takes seconds. */
  #ssh: Daemon | undefined

  /** @param disk a copy of the disk, which the guest will modify */
  constructor(shell: Shell, lan: Lan, disk: Disk, logs: string) {
    this.disk = disk
    this.#shell = shell
    this.#lan = lan
    this.#logs = logs
  }

  async boot(): Promise<void> {
    printProgress('  booting')
    const { base, image } = this.disk
    const kernelFlags = `${KERNEL_FLAGS} ${LID_KERNEL_FLAG}`
    const kernelArgs = ['-kernel', join(base, 'vmlinuz'), '-initrd', join(base, 'initrd'), '-append', kernelFlags]
    writeFileSync(`${image}.lid`, LID_TABLE)
    const devices = ['-drive', `file=${image},format=raw,if=virtio`, '-acpitable', `sig=SSDT,data=${image}.lid`]
    const argv = ['qemu-system-x86_64', ...QEMU_FLAGS, ...kernelArgs, ...devices]
    const qemu = new Daemon(this.#lan.inside(argv), join(this.#logs, 'console.log'))
    this.#qemu = qemu
    await qemu.until(this.#shell, 'the guest answers', async () => {
      if (this.#ssh?.isRunning !== true)
        this.#ssh = new Daemon(this.#sshCommand('-M', '-N'), join(this.#logs, 'ssh.log'))
      return (await this.#shell.attempt(this.#sshCommand('-O', 'check'))).code === 0
    })
    await this.attempt('systemctl is-system-running --wait')
  }

  /** Runs a script as root. A nonzero exit code does not throw. */
  async attempt(script: string, options?: RunOptions): Promise<CommandResult> {
    return await this.#shell.attempt([...this.#sshCommand(), `set -e; ${script}`], options)
  }

  /** Returns the script's stdout. @throws if it fails */
  async run(script: string): Promise<string> {
    return assertSucceeded(script, await this.attempt(script)).stdout
  }

  /** Runs a command line in the login shell of the machine's owner. A nonzero exit code does not throw. */
  async attemptAsOwner(line: string): Promise<CommandResult> {
    return await this.attempt(`runuser --login ${OWNER} --command ${shellWord(line)}`)
  }

  /** Like `attemptAsOwner`, but throws if the command fails. */
  async asOwner(line: string): Promise<CommandResult> {
    return assertSucceeded(line, await this.attemptAsOwner(line))
  }

  /** Shuts down gracefully. qemu exits in both cases, and `boot` starts it again. */
  async shutDown(action: 'reboot' | 'poweroff'): Promise<void> {
    await this.attempt(`systemctl ${action}`)
    await this.#shell.until('the guest is off', async () => this.#qemu?.isRunning !== true)
    await this.cutPower()
  }

  /** Kills the VM. Data that the guest has not yet written to disk is lost. */
  async cutPower(): Promise<void> {
    await this.#qemu?.stop('SIGKILL')
    await this.#ssh?.stop('SIGKILL')
    rmSync(`${this.disk.image}.ssh`, { force: true })
  }

  #sshCommand(...flags: string[]): string[] {
    const options = ['StrictHostKeyChecking=no', 'UserKnownHostsFile=/dev/null', 'BatchMode=yes', 'ConnectTimeout=120']
    const login = ['-F', '/dev/null', '-i', join(this.disk.base, 'key'), '-S', `${this.disk.image}.ssh`]
    return this.#lan.inside(['ssh', '-q', ...login, ...options.map((one) => `-o${one}`), ...flags, `root@${GUEST}`])
  }
}
