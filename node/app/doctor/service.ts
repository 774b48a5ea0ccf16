/** Checks the system service that starts the node at boot, if one is installed. */
import { existsSync } from 'node:fs'
import { Service } from '../service/manager.ts'
import { defineCheck, pass, warn } from './check.ts'

export const service = defineCheck('service', 'service', 'requester', async ({ config, status }) => {
  const { file, caveat } = new Service(config.dataDir)
  if (!existsSync(file)) return []
  if (caveat !== undefined && status?.connectedPeers === 0) return warn(`the node has no peers; ${caveat}`, '')
  return pass(file)
})
