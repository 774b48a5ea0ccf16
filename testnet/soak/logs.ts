/** Preserves the logs of a failed soak test. Its other files are removed at the end. */
import { copyFileSync, existsSync, mkdirSync } from 'node:fs'
import { basename, join } from 'node:path'
import { eventFiles } from '../local/history.ts'
import type { Testnet } from '../local/testnet.ts'

/**
 * Copies each node's logs into `dir`, and returns `dir`. A node gets one subdirectory for each data directory that it
 * has had.
 */
export function keepLogs(testnet: Testnet, dir: string): string {
  for (const node of testnet.nodes) {
    for (const [index, dataDir] of testnet.dataDirsOf(node).entries()) {
      const targetDir = join(dir, index === 0 ? node.name : `${node.name}.${index}`)
      mkdirSync(targetDir, { recursive: true })
      const files = [join(dataDir, 'node.log'), ...eventFiles(dataDir)].filter((file) => existsSync(file))
      for (const file of files) copyFileSync(file, join(targetDir, basename(file)))
    }
  }
  return dir
}
