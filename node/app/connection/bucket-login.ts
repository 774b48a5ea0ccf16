/** Sends this shell's AWS settings to the node, which may have been started long ago or by another user. */
import { isBucketUrl } from '../../files/buckets/address.ts'
import { responseJson, type ApiClient } from '../http/client.ts'

/** @param locations paths and URLs; only bucket URLs are used */
export async function giveBucketLogin(
  client: ApiClient,
  locations: ReadonlyArray<string | undefined>,
  env: NodeJS.ProcessEnv
): Promise<void> {
  const urls = [...new Set(locations.flatMap((location = '') => (isBucketUrl(location) ? [location] : [])))]
  if (urls.length === 0) return
  const { readAwsSettings } = await import('../../files/buckets/aws-settings.ts')
  const json = { urls, ...(await readAwsSettings(env)) }
  await responseJson(client.data.buckets.login.$put({ json }))
}
