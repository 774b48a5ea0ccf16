/**
 * The time from an empty home directory to the end of a first job, as an unprivileged user: `npm install`, `swarm
 * setup`, `swarm start` and `swarm run`.
 */
import { join } from 'node:path'
import { output } from '../../../testnet/rootless/command.ts'
import { CLONE, Site, missingSitePrerequisites } from '../../../testnet/rootless/site.ts'
import type { Bench } from '../bench.ts'

export const bench: Bench = {
  measurements: [{ name: 'rootless_install_s', unit: 's', goal: 60, better: 'less' }],
  missing: () => missingSitePrerequisites().join(', ') || undefined,
  run: async (report) => {
    const site = new Site()
    try {
      const tarballName = await output([
        'env',
        '-C',
        CLONE,
        'npm',
        'pack',
        '--silent',
        '--pack-destination',
        site.folder
      ])
      const machine = await site.user('new', { isBare: true, env: { SWARM_SANDBOX: 'auto' } })
      const prefix = join(machine.place.home, '.local')
      const swarm = join(prefix, 'bin/swarm')
      const startMs = performance.now()
      const seconds = (): number => (performance.now() - startMs) / 1000
      for (const argv of [
        ['npm', 'install', '--global', '--prefix', prefix, join(site.folder, tarballName.trim())],
        [swarm, 'setup'],
        [swarm, 'start', '--detach'],
        [swarm, 'run', '-y', '--ray', 'none', '--', 'true']
      ]) {
        await output(machine.command(argv))
        report(`${argv[1]}: done after ${seconds().toFixed(1)} s`)
      }
      return { rootless_install_s: [seconds()] }
    } finally {
      await site.close()
    }
  }
}
