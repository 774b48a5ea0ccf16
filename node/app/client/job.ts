/** The client's handle for a job. */
import { join } from 'node:path'
import { EndCause } from '../../../protocol/messages/messages.ts'
import { SwarmError } from '../../../protocol/errors.ts'
import { refused } from '../../files/buckets/errors.ts'
import { listFiles } from '../../files/result-files.ts'
import { outcomeText } from '../job-text/outcome.ts'
import { verdictText } from '../../jobs/hazards.ts'
import { missingOutputs, resultNotices, runWarnings } from '../job-text/summary.ts'
import { responseJson, type ApiClient, responseBytes } from '../http/client.ts'
import { JobFailedError } from './job-failed.ts'
import { changeWarnings } from '../job-text/package-changes.ts'
import { acrossRestarts, restartHandler } from './restarts.ts'
import type { Job } from './swarm.ts'
import { LogCursor } from '../../core/text/log-gap.ts'

export type Warn = (warnings?: readonly string[]) => void

export function jobOf(client: ApiClient, id: string, warn: Warn): Job {
  const jobApi = client.jobs[':job']
  const param = { job: id }
  const fetchResult = async () => await responseJson(jobApi.result.$post({ param, json: {} }))
  const waitForEnd = async () => await responseJson(jobApi.wait.$get({ param, query: { until: 'ended' } }))
  return {
    id,
    state: async () => await responseJson(jobApi.$get({ param })),
    logs: () => linesOf(streamLog(client, id)),
    async wait() {
      const state = await acrossRestarts(waitForEnd)
      warn([...changeWarnings(state.packageChanges), ...runWarnings(state)])
      const { outcome } = state
      if (outcome === undefined) throw new SwarmError('Error', 'ERR_INTERNAL', `${id} ended without an outcome`)
      if (outcome.cause !== EndCause.succeeded) throw new JobFailedError(outcomeText(state, outcome), state)
      const jobResult = await acrossRestarts(fetchResult)
      const verdict = verdictText(jobResult)
      if (verdict !== '') throw new JobFailedError(verdict, state)
      warn(missingOutputs(jobResult).map((line) => `the result of ${id} is incomplete: ${line}`))
      return state
    },
    async files() {
      await acrossRestarts(waitForEnd)
      const jobResult = await acrossRestarts(fetchResult)
      const { providers, upload } = jobResult
      warn(resultNotices(id, jobResult))
      if (upload !== undefined && upload.problem === undefined && providers.every(({ folder }) => folder === ''))
        throw refused(
          `the result of ${id} was uploaded directly to ${upload.url}: read it there, or submit with result: 'both' to get a local copy`
        )
      const filesByProvider = providers.map(async ({ name: provider, folder, missing }) => {
        const { files } = missing ? { files: [] } : await listFiles(folder, Infinity)
        return files.map(({ path, sizeBytes }) => ({ path: join(folder, path), name: path, sizeBytes, provider }))
      })
      return (await Promise.all(filesByProvider)).flat()
    },
    stop: async () => await responseJson(jobApi.stop.$post({ param }))
  }
}

async function* streamLog(client: ApiClient, job: string): AsyncGenerator<Uint8Array> {
  const onError = restartHandler()
  for (const cursor = new LogCursor(); ; ) {
    try {
      const query = { follow: 'true', offset: String(cursor.offset) } as const
      for await (const chunk of responseBytes(client.jobs[':job'].logs.$get({ param: { job }, query }))) {
        cursor.advance(chunk)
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
  let partialLine = ''
  for await (const chunk of chunks) {
    const lines = (partialLine + decoder.decode(chunk, { stream: true })).split('\n')
    partialLine = lines.pop() ?? ''
    yield* lines
  }
  if (partialLine !== '') yield partialLine
}
