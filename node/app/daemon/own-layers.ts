/** Nodes share the package layers of the default data directory, and trust them. */
import { join } from 'node:path'
import type { Config } from '../../core/config/index.ts'
import { defaultDataDir } from '../../core/config/paths.ts'
import { hasRootSettings } from '../../core/config/root-settings.ts'

/** Keeps an unconfined node away from shared layers that a confined one can write to. */
export function withSafeLayers(config: Config, shared: string = defaultDataDir()): Config {
  return hasRootSettings(shared) ? withOwnLayers(config) : config
}

export function withOwnLayers(config: Config): Config & { environmentsDir: string } {
  return { ...config, environmentsDir: config.environmentsDir ?? join(config.dataDir, 'environments', 'layers') }
}
