/** Selects the user's settings that are passed on to providers in allocations. */
import { CONFIG_KEYS, type ConfigKey, type LoadedConfig, variableOf } from '../../../core/config/index.ts'
import { settingOf } from '../../../core/config/setting.ts'
import { configuredPrice, isPaid } from '../../../core/offering/price.ts'
import { UsageError } from '../../command/errors.ts'

/**
 * Settings that are not passed on. They either describe the Swarm node on the login node, or come from the join token
 * or the allocation.
 */
const NOT_PASSED: readonly ConfigKey[] = [
  'monthlyLimit',
  ...(['dataDir', 'apiSocket', 'eventLog', 'environmentsDir', 'name', 'notify', 'only', 'projectKey'] as const),
  ...(['listen', 'announce', 'tlsCert', 'tlsKey', 'network', 'loginRelay', 'metricsPort'] as const),
  ...(['offer', 'hours', 'overtime', 'for', 'gpuCount'] as const),
  ...(['gpuIds', 'cpus', 'memoryMib', 'powerLimit', 'shutdownTimeout', 'pool', 'poolNode', 'poolSlot'] as const)
]

const CLUSTER_DEFAULTS = {
  // The join token already has the addresses, and cluster administrators mistake discovery traffic for abuse.
  SWARM_MDNS: 'false',
  SWARM_MAP_PORTS: 'false',
  SWARM_PUBLIC_DHT: 'false',
  SWARM_CPU_UNIT_CORES: '0',
  // Python would be installed in the shared home directory, where the installer's locks work on only one host.
  SWARM_INSTALL_PYTHONS: 'false'
}

/** @throws UsageError */
export function providerSettings({ config, sources }: LoadedConfig): Record<string, string> {
  if (isPaid(configuredPrice(config)))
    throw new UsageError(
      `the price is ${config.price}, but providers in allocations cannot charge money`,
      'to offer them for free, repeat the command with SWARM_PRICE=0'
    )
  const variables = CONFIG_KEYS.flatMap((key) => {
    const value = config[key]
    if (value === undefined || sources[key] === 'default' || NOT_PASSED.includes(key)) return []
    // An empty variable would mean the default, which may allow more than an empty list.
    const text = Array.isArray(value) && value.length === 0 ? ',' : settingOf(key).kind.write(value)
    return [[variableOf(key), text] as const]
  })
  return { ...CLUSTER_DEFAULTS, ...Object.fromEntries(variables) }
}
