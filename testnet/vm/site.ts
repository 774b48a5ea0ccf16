/** The environment of a VM test: a booted guest and the host's node, with helpers that the scenarios share. */
import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { shellWord } from '../../node/app/format/text.ts'
import type { NodeStatus } from '../../node/jobs/node.ts'
import { HOST, NODE_FLAGS } from './addresses.ts'
import { PIP_CONF } from './build/base.ts'
import { copyDisk, type Disk } from './build/disk.ts'
import { Guest } from './guest.ts'
import { Host, type Job } from './host.ts'
import { Lan } from './lan.ts'
import { type CommandResult, vmTestError, printProgress, type Shell, assertSucceeded } from './shell.ts'

/** The memory that the guest offers, which is also the limit for a job there. */
export const MEMORY_MIB = 1500
export const DATA_DIR = '/root/.local/share/swarm'
export const ON_GUEST_FLAGS = ['--region', 'guest']

export class Site {
  readonly shell: Shell
  readonly guest: Guest
  readonly host: Host
  /** Whether the node under test should run confined, without root. */
  readonly isConfined: boolean
  readonly #resources: AsyncDisposableStack

  private constructor(shell: Shell, guest: Guest, host: Host, isConfined: boolean, resources: AsyncDisposableStack) {
    this.shell = shell
    this.guest = guest
    this.host = host
    this.isConfined = isConfined
    this.#resources = resources
  }

  /** Boots a copy of the disk, stored in a new folder under `parent`. */
  static async open(shell: Shell, disk: Disk, parent: string, logs: string, isConfined: boolean): Promise<Site> {
    await using resources = new AsyncDisposableStack()
    mkdirSync(logs, { recursive: true })
    const folder = mkdtempSync(join(parent, 'site-'))
    resources.defer(() => rmSync(folder, { recursive: true, force: true }))
    const lan = resources.adopt(new Lan(folder, logs), (lan) => lan.close())
    const image = join(folder, 'disk.img')
    await copyDisk(shell, disk.image, image)
    await lan.ready(shell)
    const host = resources.adopt(new Host(shell, lan, folder, logs), (host) => host.close())
    const guest = resources.adopt(new Guest(shell, lan, { ...disk, image }, logs), (guest) => guest.cutPower())
    await guest.boot()
    return new Site(shell, guest, host, isConfined, resources.move())
  }

  async close(): Promise<void> {
    await this.#resources.disposeAsync()
  }

  /** @param isOutdated the guest runs a release that gets no job from the host */
  async installService(shouldConfine: boolean, isOutdated = false): Promise<void> {
    printProgress('  sudo swarm service install')
    await this.guest.run(`printf %s ${shellWord(PIP_CONF)} > /etc/pip.conf`)
    const { peer } = await this.host.status()
    const flags = [
      ...[...NODE_FLAGS, '--name', 'guest', ...ON_GUEST_FLAGS, '--bootstrap', `/ip4/${HOST}/tcp/4101/p2p/${peer}`],
      ...['--allow', peer, '--egress', 'internet', '--memory', `${MEMORY_MIB}MiB`, '--deadline', '10s']
    ]
    if (shouldConfine) await this.guest.asOwner('sudo swarm config set confine true')
    await this.guest.asOwner(`sudo swarm service install ${flags.join(' ')}`)
    await (isOutdated ? this.#waitUntilOutdated() : this.waitUntilOffering())
    if (shouldConfine) assert.equal((await this.status()).confined, true)
  }

  async #waitUntilOutdated(): Promise<void> {
    const isNamed = async (): Promise<boolean> =>
      /outdated: .*swarm update/.test((await this.submit({ flags: ['--dry-run'], command: ['true'] })).all)
    await this.shell.until('the host asks for an update of the guest', isNamed, 10 * 60_000)
  }

  /** Waits until the guest's service is running, and the host can schedule a job with these flags on it. */
  async waitUntilOffering(flags: readonly string[] = []): Promise<void> {
    // Follow the journal instead of polling, since each command takes seconds of CPU away from the starting node.
    const log = await this.guest.run(`id=$(systemctl show --value -p InvocationID swarm)
      sed -E '/^running|Failed with result/q' < <(journalctl -f -n all -o cat INVOCATION_ID=$id + _SYSTEMD_INVOCATION_ID=$id 2>&1)`)
    if (!/^running/m.test(log)) throw vmTestError('the service does not start', log)
    const hasPlan = async () => (await this.submit({ flags: ['--dry-run', ...flags], command: ['true'] })).code === 0
    await this.shell.until('the guest offers itself', hasPlan, 5 * 60_000)
  }

  async status(): Promise<NodeStatus> {
    return JSON.parse((await this.guest.asOwner('sudo swarm status --json')).stdout) as NodeStatus
  }

  /** Submits a job that can run only on the guest. */
  async submit(job: Job): Promise<CommandResult & { output: string }> {
    return await this.host.submit({ ...job, flags: [...ON_GUEST_FLAGS, ...(job.flags ?? [])] })
  }

  /** Runs a job on the guest and returns its stdout. @throws if it fails */
  async run(job: Job): Promise<string> {
    return assertSucceeded('swarm run', await this.submit(job)).stdout
  }

  /** Starts a job that saves the file `kept` and then sleeps. Returns once it is sleeping. */
  async startSleeper(): Promise<{ id: string; output: string }> {
    const command = ['sh', '-c', 'echo kept > "$SWARM_OUTPUT/kept"; echo asleep; exec sleep 1500']
    const started = await this.submit({ flags: ['--detach'], command })
    const id = assertSucceeded('swarm run', started).stdout.trim()
    const isSleeping = async () => /asleep$/m.test((await this.host.attempt('job', 'logs', id)).stdout)
    await this.shell.until('the job runs', isSleeping, 5 * 60_000)
    return { id, output: started.output }
  }

  async expectWorking(): Promise<void> {
    assert.match(await this.run({ command: ['python', '-c', 'print(6 * 7)'] }), /\b42$/m)
  }

  /**
   * Waits until all of a job's resources are cleaned up. One network namespace may remain, since a node keeps a spare
   * for the next job.
   */
  async expectNothingLeft(): Promise<void> {
    const leftovers = `ls /run/netns 2> /dev/null | tail -n +2; nft list tables | grep swarm || true; pgrep -a bwrap || true
      find /sys/fs/cgroup -path '*swarm-*/*' -name cgroup.procs`
    await this.shell.until('nothing is left of the job', async () => (await this.guest.run(leftovers)) === '', 120_000)
  }

  /** Saves the guest's journal and event log, if it still responds. */
  async saveLogs(folder: string): Promise<void> {
    const scripts = { 'journal.log': 'journalctl -o short-precise', 'guest.ndjson': `cat ${DATA_DIR}/events.ndjson` }
    for (const [name, script] of Object.entries(scripts)) {
      const result = await this.guest.attempt(script, { deadlineMs: 60_000, quiet: true }).catch(() => undefined)
      if (result?.code === 0) writeFileSync(join(folder, name), result.stdout)
    }
  }
}
