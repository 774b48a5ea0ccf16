/** Installs and removes a node's system service, using systemd, or launchd on macOS. */
import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { SwarmError } from '../../../protocol/errors.ts'
import { defaultDataDir } from '../../core/config/paths.ts'
import { homeFolder } from '../../core/disk/user-folders.ts'
import { shellWord } from '../../core/text/shell-word.ts'
import { launchdAgent, type ServiceOptions, systemdUnit } from './files.ts'
import { NeedrestartExclusion } from './needrestart.ts'
import { namesIn } from '../../machine/privileged/host/read.ts'
import { makeFolderSync } from '../../core/disk/folder.ts'
import { replaceFileSync } from '../../core/disk/replace-file.ts'
import { syncTree } from '../../core/disk/sync.ts'

/** A service could not be installed or removed. The message says what to do instead. */
export class ServiceError extends SwarmError {
  override readonly hint: string

  constructor(message: string, hint: string, options?: ErrorOptions) {
    super('ServiceError', 'ERR_SERVICE', message, options)
    this.hint = hint
  }
}

/** What a service needs from the operating system. Tests replace it. */
export interface OperatingSystem {
  platform: NodeJS.Platform
  uid: number
  home: string
  /** The directory of system-wide systemd units. */
  systemUnits: string
  needrestartDir: string
  hasSystemd: () => boolean
  /** Runs a command. Resolves with its output, and rejects if it fails. */
  run: (file: string, args: string[]) => Promise<string>
}

export interface ServiceState {
  name: string
  file: string
  installed: boolean
  /** Whether it starts at the next boot. */
  enabled: boolean
  running: boolean
}

/** This timeout is long, because stopping the service waits for hosted jobs to finish. */
const COMMAND_TIMEOUT_MS = 8 * 86_400_000

/** The targets that a user's systemd starts without a login. */
const BOOT_TARGETS = ['default', 'timers', 'sockets', 'paths']

export const THIS_OS: OperatingSystem = {
  platform: process.platform,
  uid: process.getuid?.() ?? 0,
  home: homeFolder(),
  systemUnits: '/etc/systemd/system',
  needrestartDir: '/etc/needrestart',
  // The check that sd_booted(3) documents.
  hasSystemd: () => existsSync('/run/systemd/system'),
  run: (file, args) =>
    new Promise((resolve, reject) => {
      execFile(file, args, { timeout: COMMAND_TIMEOUT_MS }, (error, stdout, stderr) => {
        if (error === null) resolve(stdout.trim())
        else reject(new Error(stderr.trim() || error.message, { cause: error }))
      })
    })
}

/** The system service for one data directory. Each data directory has its own. */
export class Service {
  readonly name: string
  readonly file: string
  #os: OperatingSystem
  #isMac: boolean
  #isSystem: boolean
  #needrestart: NeedrestartExclusion

  constructor(dataDir: string, os: OperatingSystem = THIS_OS) {
    this.#os = os
    this.#isMac = os.platform === 'darwin'
    this.#isSystem = os.uid === 0 && !this.#isMac
    const isDefault = dataDir === defaultDataDir()
    const suffix = isDefault ? '' : `-${createHash('sha256').update(dataDir).digest('hex').slice(0, 8)}`
    this.name = this.#isMac ? `org.swarm.node${suffix}` : `swarm${suffix}`
    const units = this.#isSystem ? os.systemUnits : join(os.home, '.config', 'systemd', 'user')
    this.file = this.#isMac
      ? join(os.home, 'Library', 'LaunchAgents', `${this.name}.plist`)
      : join(units, `${this.name}.service`)
    this.#needrestart = new NeedrestartExclusion(os.needrestartDir, this.name)
  }

  /** The content of the unit or agent file. */
  text(options: ServiceOptions): string {
    return this.#isMac ? launchdAgent(options, this.name) : systemdUnit(options, this.#isSystem)
  }

  /** Commands that the user can run to view the log, and to start or restart the service. */
  get manualCommands(): { log: string; start: string; restart: string } {
    if (this.#isMac)
      return {
        log: 'node.log in the data directory',
        start: `launchctl bootstrap gui/${this.#os.uid} ${this.file} || launchctl kickstart ${this.#launchdTarget}`,
        restart: `launchctl kickstart -k ${this.#launchdTarget}`
      }
    const user = this.#isSystem ? '' : ' --user'
    return {
      log: `journalctl${user} -u ${this.name}`,
      start: `systemctl${user} start ${this.name}`,
      restart: `systemctl${user} restart ${this.name}`
    }
  }

  get #launchdTarget(): string {
    return `gui/${this.#os.uid}/${this.name}`
  }

  /**
   * Writes the file and enables the service. Replaces an existing file.
   * @param start whether to also start it now; false if a manually started node is running
   */
  async install(options: ServiceOptions, start: boolean): Promise<void> {
    this.assertHasServiceManager(options)
    makeFolderSync(dirname(this.file), 0o777)
    replaceFileSync(this.file, this.text(options), { mode: 0o644 })
    if (this.#isMac) {
      await this.#os.run('launchctl', ['enable', this.#launchdTarget])
      if (!start) return
      // Launchd refuses to load an agent twice.
      const isLoaded = await this.#os.run('launchctl', ['print', this.#launchdTarget]).then(
        () => true,
        () => false
      )
      const args = isLoaded ? ['kickstart', this.#launchdTarget] : ['bootstrap', `gui/${this.#os.uid}`, this.file]
      await this.#os.run('launchctl', args)
      return
    }
    if (this.#isSystem) this.#needrestart.add()
    await this.#systemctl('daemon-reload')
    await this.#systemctl('enable', this.name)
    // systemd does not fsync the symlink that enables the unit.
    await syncTree(dirname(this.file))
    if (!this.#isSystem) await this.#enableLinger()
    if (start) await this.#systemctl('start', this.name)
  }

  /** Exists if it was Swarm that enabled lingering for this user. */
  get #lingerMarker(): string {
    return join(dirname(this.file), '.swarm-enabled-linger')
  }

  /** Without lingering, a user's services run only while the user is logged in. */
  async #enableLinger(): Promise<void> {
    const query = ['show-user', String(this.#os.uid), '--property=Linger']
    const wasEnabled = (await this.#os.run('loginctl', query).catch(() => '')) === 'Linger=yes'
    await this.#os.run('loginctl', ['enable-linger'])
    if (!wasEnabled) writeFileSync(this.#lingerMarker, '')
  }

  /** Undoes `#enableLinger`, unless another of the user's services, timers or sockets starts at boot by now. */
  async #restoreLinger(): Promise<void> {
    const hasUnits = (target: string): boolean => namesIn(join(dirname(this.file), `${target}.target.wants`)).length > 0
    if (!existsSync(this.#lingerMarker) || BOOT_TARGETS.some(hasUnits)) return
    await this.#os.run('loginctl', ['disable-linger'])
    rmSync(this.#lingerMarker)
  }

  /** Stops the service, letting hosted jobs finish first, and removes it. Returns false if it was not installed. */
  async remove(): Promise<boolean> {
    const isInstalled = existsSync(this.file)
    if (isInstalled) await this.#removeUnit()
    // Last, because jobs may run for hours while the service stops.
    if (this.#isSystem) this.#needrestart.remove()
    return isInstalled
  }

  async #removeUnit(): Promise<void> {
    if (this.#isMac) await this.#os.run('launchctl', ['bootout', this.#launchdTarget]).catch(() => '')
    else if (this.#os.hasSystemd()) await this.#systemctl('disable', '--now', this.name)
    rmSync(this.file, { force: true })
    if (this.#isMac || !this.#os.hasSystemd()) return
    await this.#systemctl('daemon-reload')
    await this.#restoreLinger()
  }

  async state(): Promise<ServiceState> {
    const { name, file } = this
    const installed = existsSync(file)
    const checkState = async (...args: string[]): Promise<boolean> =>
      await (this.#isMac ? this.#os.run('launchctl', ['print', this.#launchdTarget]) : this.#systemctl(...args)).then(
        (text) => !this.#isMac || args[0] === 'is-enabled' || text.includes('state = running'),
        () => false
      )
    if (!installed) return { name, file, installed, enabled: false, running: false }
    return {
      name,
      file,
      installed,
      enabled: await checkState('is-enabled', name),
      running: await checkState('is-active', name)
    }
  }

  /**
   * The last lines of the service's systemd journal. Empty if there is no such service, or no permission to read the
   * journal.
   */
  async journal(lines: number): Promise<string[]> {
    if (this.#isMac || !existsSync(this.file)) return []
    const args = [this.#isSystem ? '--unit' : '--user-unit', this.name, '--lines', String(lines), '--output', 'cat']
    return (await this.#os.run('journalctl', args).catch(() => '')).split('\n')
  }

  /** Whether the installed file matches what these options would generate. */
  isCurrent(options: ServiceOptions): boolean {
    return existsSync(this.file) && readFileSync(this.file, 'utf8') === this.text(options)
  }

  /** A warning about OS restrictions that apply to the service, but not to a node started in a terminal. */
  get caveat(): string | undefined {
    if (!this.#isMac) return undefined
    return 'macOS 15 and newer can block a service from the local network without asking. If nodes nearby are unreachable (EHOSTUNREACH), allow node in System Settings > Privacy & Security > Local Network, or run `swarm service remove` and start the node in Terminal'
  }

  async #systemctl(...args: string[]): Promise<string> {
    return await this.#os.run('systemctl', this.#isSystem ? args : ['--user', ...args])
  }

  /** @throws ServiceError if this machine has no supported service manager */
  assertHasServiceManager({ swarm, dataDir }: ServiceOptions): void {
    if (this.#isMac || (this.#os.platform === 'linux' && this.#os.hasSystemd())) return
    throw new ServiceError(
      'systemd is needed to start services at boot, and this machine does not have it',
      `start the node now: ${shellWord(swarm)} start --detach --data-dir ${shellWord(dataDir)}   (to start at boot: add "@reboot" and this command to \`crontab -e\`)`
    )
  }
}
