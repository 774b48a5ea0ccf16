/** A Debian machine under qemu, without KVM. Commands reach it over ssh. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { shellWord } from '../../node/app/format/text.ts'
import { GUEST, TAP } from './addresses.ts'
import { OWNER } from './build/base.ts'
import type { Disk } from './build/disk.ts'
import { Daemon } from './daemon.ts'
import type { Lan } from './lan.ts'
import { type Ended, type RunOptions, say, type Shell, succeeded } from './shell.ts'

/** All but the first three only save time under emulation, or allow for it. */
const KERNEL_FLAGS =
  'root=/dev/vda ro console=ttyS0 quiet mitigations=off cryptomgr.notests nowatchdog tsc=reliable ' +
  'norandmaps init_on_alloc=0 preempt=none systemd.show_status=1 systemd.default_timeout_start_sec=600'

/** Nehalem is the oldest processor on which NumPy runs, and the fastest to emulate. */
const MACHINE = [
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
  /** One connection for all commands, since a login takes seconds. */
  #ssh: Daemon | undefined

  /** @param disk a copy, which the guest changes */
  constructor(shell: Shell, lan: Lan, disk: Disk, logs: string) {
    this.disk = disk
    this.#shell = shell
    this.#lan = lan
    this.#logs = logs
  }

  async boot(): Promise<void> {
    say('  booting')
    const { base, image } = this.disk
    const files = ['-kernel', join(base, 'vmlinuz'), '-initrd', join(base, 'initrd'), '-append', KERNEL_FLAGS]
    const argv = ['qemu-system-x86_64', ...MACHINE, ...files, '-drive', `file=${image},format=raw,if=virtio`]
    const qemu = new Daemon(this.#lan.inside(argv), join(this.#logs, 'console.log'))
    this.#qemu = qemu
    await qemu.until(this.#shell, 'the guest answers', async () => {
      if (this.#ssh?.runs !== true) this.#ssh = new Daemon(this.#sshWith('-M', '-N'), join(this.#logs, 'ssh.log'))
      return (await this.#shell.attempt(this.#sshWith('-O', 'check'))).code === 0
    })
    await this.attempt('systemctl is-system-running --wait')
  }

  /** Runs a script as root. */
  async attempt(script: string, options?: RunOptions): Promise<Ended> {
    return await this.#shell.attempt([...this.#sshWith(), `set -e; ${script}`], options)
  }

  /** Returns the script's stdout. @throws if it fails */
  async run(script: string): Promise<string> {
    return succeeded(script, await this.attempt(script)).stdout
  }

  /** Types a line into the owner's shell. */
  async attemptAsOwner(line: string): Promise<Ended> {
    return await this.attempt(`runuser --login ${OWNER} --command ${shellWord(line)}`)
  }

  /** @throws if the line fails */
  async asOwner(line: string): Promise<Ended> {
    return succeeded(line, await this.attemptAsOwner(line))
  }

  /** Ends in order. Either way qemu ends, and `boot` starts it again. */
  async shutDown(how: 'reboot' | 'poweroff'): Promise<void> {
    await this.attempt(`systemctl ${how}`)
    await this.#shell.until('the guest is off', async () => this.#qemu?.runs !== true)
    await this.cutPower()
  }

  /** What the guest has not yet written to its disk is lost. */
  async cutPower(): Promise<void> {
    await this.#qemu?.stop('SIGKILL')
    await this.#ssh?.stop('SIGKILL')
    rmSync(`${this.disk.image}.ssh`, { force: true })
  }

  #sshWith(...flags: string[]): string[] {
    const options = ['StrictHostKeyChecking=no', 'UserKnownHostsFile=/dev/null', 'BatchMode=yes', 'ConnectTimeout=120']
    const login = ['-F', '/dev/null', '-i', join(this.disk.base, 'key'), '-S', `${this.disk.image}.ssh`]
    return this.#lan.inside(['ssh', '-q', ...login, ...options.map((one) => `-o${one}`), ...flags, `root@${GUEST}`])
  }
}
