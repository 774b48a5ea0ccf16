/** Checks the system service that starts the node at boot, if one is installed. */
import { existsSync } from 'node:fs'
import { asRoot } from '../../core/installation.ts'
import { Service } from '../service/manager.ts'
import { defineCheck, pass, warn } from './check.ts'

export const service = defineCheck('service', 'service', 'requester', async ({ config, status }) => {
  const { file, lacksDelegation, caveat, manualCommands: commands } = new Service(config.dataDir)
  if (!existsSync(file)) return []
  if (lacksDelegation)
    return warn(
      `an older version wrote ${file}, so jobs run outside the service and its limits`,
      `${asRoot('service install')} && sudo ${commands.restart}   (repeat --data-dir and --deadline if you used them)`
    )
  if (caveat !== undefined && status?.connectedPeers === 0) return warn(`the node has no peers; ${caveat}`, '')
  return pass(file)
})
