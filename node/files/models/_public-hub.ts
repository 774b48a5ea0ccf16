/** For tests with a real model of the public hub, or of the cache that answers for it. */
import { HubClient } from './hub-client.ts'
import { PUBLIC_HUB } from './named-hub.ts'

/** On a busy machine, a shorter limit would skip tests although the hub answers. */
const PROBE_MS = 30_000

/** Why a model cannot be had here, as a part of a test's title. Empty if it can. */
export async function hubUnavailableReason(model: string): Promise<string> {
  const client = new HubClient(PUBLIC_HUB)
  try {
    const signal = AbortSignal.timeout(PROBE_MS)
    const { status, body } = await client.get(`${PUBLIC_HUB}/api/models/${model}/revision/main`, { signal })
    body.destroy()
    return status === 200 ? '' : ` [needs huggingface.co, which answers ${status}]`
  } catch (error) {
    return ` [needs huggingface.co: ${(error as Error).message}]`
  } finally {
    client.close()
  }
}
