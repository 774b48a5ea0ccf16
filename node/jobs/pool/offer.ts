/**
 * The capabilities that a pool advertises until one of its providers has reported its own: the best that a provider
 * with these settings could offer.
 */
import { DEFAULT_PYTHON, RAY_VERSION } from '../../lease/environment/versions.ts'
import type { Config } from '../../core/config/index.ts'
import { omitUndefined } from '../../core/given.ts'
import { LOCKED_PYTHONS } from '../../lease/environment/python-lock.ts'
import { makeUnits } from '../../machine/gpu/units.ts'
import { type Isolation, LEVELS } from '../../machine/privileged/isolation.ts'
import type { Host } from '../running/host/host.ts'
import { installsPythons } from '../running/host/pythons.ts'
import { hostSettings } from '../running/host/settings.ts'
import type { PoolFile } from './file.ts'
import type { PoolProviderCapabilities } from './messages.ts'

const IS_ROOT = process.getuid?.() === 0

export function expectedCapabilities(config: Config, file: PoolFile, version: string): PoolProviderCapabilities {
  const best = IS_ROOT ? 'full' : 'userns'
  const sandbox = config.sandbox === 'auto' ? best : config.sandbox
  const isolation: Isolation = { sandbox, ...LEVELS[sandbox].atBest }
  // Only root can change a job's uid. Providers with the full sandbox are root even if their pool is not.
  isolation.hasOwnUser &&= IS_ROOT || sandbox === 'full'
  const host: Host = {
    privileged: undefined,
    environment: undefined,
    resources: undefined,
    missing: [],
    swept: [],
    isolation,
    ...omitUndefined({ libc: ownLibc() })
  }
  const { versions, egress = '', maxSlots = 1 } = hostSettings(config, host, version)
  const python = LOCKED_PYTHONS.find((minor) => config.python?.includes(minor)) ?? DEFAULT_PYTHON
  const pythons = installsPythons(config) ? LOCKED_PYTHONS.filter((minor) => minor !== python) : []
  const machine = { cores: file.cpus, memoryMib: file.memoryMib, gpus: [] }
  const { units } = makeUnits(machine, { ...config, gpuIds: undefined, claimGpus: file.gpus })
  return {
    isolation,
    maxSlots,
    units: file.claimed
      ? units
      : units.map((one) => ({ ...one, unit: one.unit.replace('claimed', 'gpu'), claimed: false })),
    versions: { ...versions, ray: RAY_VERSION, python, pythons, mixedArch: true },
    // `auto` may fall back to a sandbox that uses the host's network.
    egress: config.sandbox === 'auto' ? 'internet' : egress,
    builds: config.build
  }
}

/**
 * This process's glibc version. It applies to the providers too, since they run from the same image or on the same
 * cluster.
 */
function ownLibc(): string | undefined {
  // Without `excludeNetwork`, the report does reverse DNS lookups for all connected hosts.
  const report = Object.assign(process.report, { excludeNetwork: true }).getReport()
  return (report as { header: { glibcVersionRuntime?: string } }).header.glibcVersionRuntime
}
