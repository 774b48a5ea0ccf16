/** Gives the node the AWS settings of this shell. It may have been started long ago, or by another user. */
import { isBucketUrl } from '../../files/buckets/address.ts'
import { answer, type ApiClient } from '../http/client.ts'
import { UsageError } from '../command/errors.ts'

/** @param places paths and URLs, of which those of buckets count */
export async function giveBucketLogin(
  client: ApiClient,
  places: ReadonlyArray<string | undefined>,
  env: NodeJS.ProcessEnv
): Promise<void> {
  const urls = [...new Set(places.flatMap((place = '') => (isBucketUrl(place) ? [place] : [])))]
  if (urls.length === 0) return
  const { readAwsSettings } = await import('../../files/buckets/aws-settings.ts')
  const json = { urls, ...(await readAwsSettings(env)) }
  await answer(client.data.buckets.login.$put({ json })).catch((cause: unknown) => {
    if ((cause as { status?: number }).status !== 404) throw cause
    throw new UsageError(
      'the running node is too old for buckets',
      'restart it with `swarm stop && swarm start --detach`',
      { cause }
    )
  })
}
