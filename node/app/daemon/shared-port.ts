/** Avoids port conflicts on shared machines, where another user's node may already use the default port. */
import { createServer } from 'node:net'
import type { LoadedConfig } from '../../core/config/index.ts'
import { type Sink, warn } from '../terminal/output.ts'

/**
 * If the default port is taken, switches a provider without the full sandbox to a free one, unless its owner has
 * configured an address.
 */
export async function withFreePort(loaded: LoadedConfig, err: Sink): Promise<LoadedConfig> {
  const { config, sources } = loaded
  if (config.sandbox === 'full' || sources.listen !== 'default' || config.announce.length > 0) return loaded
  const port = Number(config.listen[0]?.split('/')[4])
  const isFree = await new Promise<boolean>((resolve) => {
    const server = createServer().once('error', () => resolve(false))
    server.listen(port, '0.0.0.0', () => server.close(() => resolve(true)))
  })
  if (isFree) return loaded
  warn(err, `port ${port} is in use, so this node takes another one at each start; choose a fixed one with --listen`)
  return { ...loaded, config: { ...config, listen: config.listen.map((address) => address.replace(/\d+$/, '0')) } }
}
