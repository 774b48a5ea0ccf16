/** Checks whether the running node has the version that is installed. */
import { TYPED } from '../../core/installation.ts'
import { checkOf, fine, warn } from './check.ts'

export const installed = checkOf('running-version', 'version that runs', 'requester', async ({ status }) => {
  if (status === undefined) return fine('unknown until the node is running')
  const { version, installed: view } = status
  if (view === undefined)
    return warn(
      `${version}, without a private copy of its files: changing them can crash the node`,
      `${TYPED.swarm} stop   (before you update Swarm)`
    )
  if (view.newer === undefined) return fine(view.running)
  return warn(`${view.running}, and ${view.folder} has ${view.newer}`, `${TYPED.swarm} update --drain`)
})
