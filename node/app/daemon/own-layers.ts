/**
 * Chooses where a node stores its Python package layers. By default, nodes share and trust those in the default data
 * directory.
 */
import { join } from 'node:path'
import type { Config } from '../../core/config/index.ts'
import { defaultDataDir } from '../../core/config/paths.ts'
import { hasRootSettings } from '../../core/config/root-settings.ts'

/** Gives an unconfined node its own layers if a confined node can write to the shared ones. */
export function withSafeLayers(config: Config, sharedDataDir: string = defaultDataDir()): Config {
  return hasRootSettings(sharedDataDir) ? withOwnLayers(config) : config
}

export function withOwnLayers(config: Config): Config & { environmentsDir: string } {
  return { ...config, environmentsDir: config.environmentsDir ?? join(config.dataDir, 'environments', 'layers') }
}
