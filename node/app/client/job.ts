/** The client's handle for a job. */
import { join } from 'node:path'
import { EndCause } from '../../../protocol/messages/messages.ts'
import { SwarmError } from '../../../protocol/errors.ts'
import { refused } from '../../files/buckets/errors.ts'
import { listFiles } from '../../files/result-files.ts'
import { outcomeText } from '../job-text/outcome.ts'
import { missingOutputs, resultNotices } from '../job-text/summary.ts'
import { answer, type ApiClient, bytes } from '../http/client.ts'
import { JobFailedError } from './job-failed.ts'
import { changeWarnings } from '../job-text/package-changes.ts'
import { acrossRestarts, restartHandler } from './restarts.ts'
import type { Job } from './swarm.ts'

export type Warn = (warnings?: readonly string[]) => void

export function jobOf(client: ApiClient, id: string, warn: Warn): Job {
  const calls = client.jobs[':job']
  const param = { job: id }
  const result = async () => await answer(calls.result.$post({ param, json: {} }))
  const ended = async () => await answer(calls.wait.$get({ param, query: { until: 'ended' } }))
  return {
    id,
    state: async () => await answer(calls.$get({ param })),
    logs: () => linesOf(logOf(client, id)),
    async wait() {
      const state = await acrossRestarts(ended)
      warn(changeWarnings(state.packageChanges))
      const { outcome } = state
      if (outcome === undefined) throw new SwarmError('Error', 'ERR_INTERNAL', `${id} ended without an outcome`)
      if (outcome.cause !== EndCause.succeeded) throw new JobFailedError(outcomeText(state, outcome), state)
      const found = await acrossRestarts(result)
      const missing = missingOutputs(found)
      if (found.upload?.problem !== undefined) throw new JobFailedError(missing.join('; '), state)
      if (missing.length > 0) throw new JobFailedError(`some files were not downloaded: ${missing.join('; ')}`, state)
      return state
    },
    async files() {
      await acrossRestarts(ended)
      const delivered = await acrossRestarts(result)
      const { providers, upload } = delivered
      warn(resultNotices(id, delivered))
      if (upload !== undefined && upload.problem === undefined && providers.every(({ folder }) => folder === ''))
        throw refused(
          `the result of ${id} was uploaded directly to ${upload.url}: read it there, or submit with result: 'both' to get a local copy`
        )
      const found = providers.map(async ({ name: provider, folder, missing }) => {
        const { files } = missing ? { files: [] } : await listFiles(folder, Infinity)
        return files.map(({ path, sizeBytes }) => ({ path: join(folder, path), name: path, sizeBytes, provider }))
      })
      return (await Promise.all(found)).flat()
    },
    stop: async () => await answer(calls.stop.$post({ param }))
  }
}

async function* logOf(client: ApiClient, job: string): AsyncGenerator<Uint8Array> {
  const onError = restartHandler()
  for (let offset = 0; ; ) {
    try {
      const query = { follow: 'true', offset: String(offset) } as const
      for await (const chunk of bytes(client.jobs[':job'].logs.$get({ param: { job }, query }))) {
        offset += chunk.length
        yield chunk
      }
      return
    } catch (error) {
      await onError(error)
    }
  }
}

async function* linesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder()
  let rest = ''
  for await (const chunk of chunks) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n')
    rest = lines.pop() ?? ''
    yield* lines
  }
  if (rest !== '') yield rest
}
