/** Checks whether the running node's version matches the installed version. */
import { SUGGESTED_COMMANDS } from '../../core/installation.ts'
import { defineCheck, pass, warn } from './check.ts'

export const installed = defineCheck('running-version', 'version that runs', 'requester', async ({ status }) => {
  if (status === undefined) return pass('unknown until the node is running')
  const { version, installed: installation } = status
  if (installation === undefined)
    return warn(
      `${version}, without a private copy of its files: changing them can crash the node`,
      `${SUGGESTED_COMMANDS.swarm} stop   (before you update Swarm)`
    )
  if (installation.newer === undefined) return pass(installation.running)
  return warn(
    `${installation.running}, and ${installation.folder} has ${installation.newer}`,
    `${SUGGESTED_COMMANDS.swarm} update --drain`
  )
})
