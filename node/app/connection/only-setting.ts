/** Finds where a node sends the jobs that have no `--only`. */
import { defaultOnly } from '../../core/text/only.ts'
import { type ApiClient, responseJson } from '../http/client.ts'

/** The setting `only`, or else the default of the node's network. */
export async function effectiveOnly(client: ApiClient): Promise<string> {
  const { only } = await responseJson(client.privacy.$get())
  if (only !== '') return only
  const { network, networkMark } = await responseJson(client.status.$get())
  return defaultOnly(network, networkMark !== undefined)
}
