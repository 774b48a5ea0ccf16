/**
 * Tests the provider image from `swarm attest build` on a VM with a software TPM. A "plain" provider is one without
 * attestation.
 */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { COMMANDS_FOLDER } from '../../../node/core/installation.ts'
import { HOST, NODE_FLAGS } from '../addresses.ts'
import { buildProviderImage, providerImage } from '../attested/image.ts'
import { type AttestedSite, createAttestedSite, verdictOnBoot } from '../attested/site.ts'
import { Daemon } from '../daemon.ts'
import type { ImageScenario, ScenarioContext } from '../scenario.ts'
import { printProgress, type Shell, assertSucceeded } from '../shell.ts'

const WRITTEN_MIB = 32

/** The marker appears in the job's code, in its output, and in a file that it fsyncs to disk. */
const program = (marker: string): string => `
import glob, os
with open('written', 'wb') as file:
    file.write(b'${marker}' * (${WRITTEN_MIB} * 2**20 // ${marker.length}))
    os.fsync(file)
print('${marker}', os.uname().release)
print('devices', glob.glob('/dev/tpm*') + glob.glob('/dev/vd*'))
print('swap', open('/proc/meminfo').read().split('SwapTotal:')[1].split()[0])
`

/**
 * Starts a provider without attestation. It is free and much faster than the guest, so it would normally win the job.
 */
async function startPlainProvider(
  { shell, logs }: ScenarioContext,
  { lan, host, folder }: AttestedSite
): Promise<Daemon> {
  const { peer } = await host.status()
  const argv = [
    ...[join(COMMANDS_FOLDER, 'swarm'), '--data-dir', join(folder, 'plain'), 'start', ...NODE_FLAGS],
    ...['--name', 'plain', '--region', 'plain', '--listen', `/ip4/${HOST}/tcp/4102`, '--mesh-ports', '51900-51909'],
    ...['--bootstrap', `/ip4/${HOST}/tcp/4101/p2p/${peer}`, '--allow', peer, '--cpus', '1', '--memory', '2000MiB']
  ]
  const plainProvider = new Daemon(lan.inside(argv), join(logs, 'plain.log'))
  await plainProvider.until(shell, 'the plain provider runs', () => /^running/m.test(plainProvider.output))
  return plainProvider
}

async function expectNowhere(shell: Shell, text: string, paths: readonly string[]): Promise<void> {
  // With -z, grep does not treat a disk's zeros as one endless line.
  const { code, all } = await shell.attempt(['grep', '-rlzF', text, ...paths], { env: { LC_ALL: 'C' } })
  assert.equal(code, 1, `${text} is in ${all}`)
}

export const attestation: ImageScenario = {
  name: 'attestation',
  shows: 'an enrolled machine alone runs a job with --only attested, and its disks keep no trace',
  async runAlone(context) {
    const { shell } = context
    await using site = await createAttestedSite(context)
    const { host, machine, folder } = site
    await using resources = new AsyncDisposableStack()
    resources.adopt(await startPlainProvider(context, site), (plainProvider) => plainProvider.stop())
    assert.equal(await verdictOnBoot(site), 'attested')
    const canRun = (flags: string[]) => async () =>
      (await host.submit({ flags: ['--dry-run', ...flags], command: ['true'] })).code === 0
    await machine.until('the plain provider offers itself', canRun(['--region', 'plain']))
    await machine.until('the guest offers itself', canRun(['--only', 'attested']))

    printProgress('  swarm run --only attested')
    const marker = randomBytes(16).toString('hex')
    const usedBytes = (): number => statSync(machine.scratchDisk).blocks * 512
    const usedBefore = usedBytes()
    const job = { flags: ['--only', 'attested', '--name', marker], files: { 'main.py': program(marker) } }
    const { stdout } = assertSucceeded('swarm run', await host.submit(job))
    assert.match(stdout, new RegExp(`${marker} .*deb13`))
    assert.match(stdout, /devices \[\]$/m)
    assert.match(stdout, /swap 0$/m)
    assert.equal(await machine.read('status'), 'running')
    assert.doesNotMatch(machine.console, /Linux|swarm|\[ *\d+\.\d+\]/)
    await machine.cutPower()

    assert.ok(usedBytes() - usedBefore >= WRITTEN_MIB * 2 ** 20, "the job's file has not reached the scratch disk")
    const disks = [machine.bootDisk, machine.operatorDisk, machine.scratchDisk]
    await expectNowhere(shell, marker, [...disks, join(folder, 'plain')])
    const { jobs } = JSON.parse(await host.swarm('job', 'list', '--name', marker, '--json')) as {
      jobs: Array<{ job: string }>
    }
    assert.equal(jobs.length, 1)
    for (const one of jobs) await expectNowhere(shell, one.job, [join(folder, 'plain')])
  }
}

export const sameImage: ImageScenario = {
  name: 'same-image',
  shows: 'two builds of the provider image are identical',
  async runAlone({ shell, file, scratch }) {
    const first = await providerImage(shell, file)
    const second = join(scratch, 'second')
    await buildProviderImage(shell, second, file)
    for (const name of ['image.efi', 'disk.img']) await shell.run(['cmp', join(first, name), join(second, name)])
    rmSync(second, { recursive: true })
  }
}
