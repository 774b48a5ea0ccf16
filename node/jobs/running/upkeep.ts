/** Starts the background tasks: housekeeping and notifications. */
import { Notifier } from '../../core/notify/notifier.ts'
import type { Attribute } from '../hosted/hosted-jobs.ts'
import { Housekeeping } from './housekeeping.ts'
import { isResultComplete } from './requester/results/results.ts'
import { jobView } from './views.ts'
import type { Exchange } from './assembly/exchange.ts'
import type { Foundation } from './assembly/foundation.ts'
import type { RunningProtocol } from './assembly/interpreter.ts'
import type { Records } from './assembly/records.ts'
import type { Connection } from './assembly/connection.ts'

export async function startUpkeep(
  parts: Foundation &
    Records &
    Pick<Connection, 'p2p'> &
    Pick<RunningProtocol, 'interpreter'> &
    Pick<Exchange, 'uploadCache' | 'bulk'>,
  attribute: Attribute,
  cleanup: AsyncDisposableStack
): Promise<void> {
  const { config, events, files, hosted, interpreter } = parts
  const housekeeping = new Housekeeping(parts)
  const notifier = new Notifier({
    targets: config.notify,
    targetsOf: async (job) => await files.takeNotify(job),
    describe(id) {
      const job = interpreter.state.requester.jobs[id]
      const record = files.get(id)
      const isComplete = job === undefined || isResultComplete(jobView(interpreter.state, job, record), record)
      return { name: job?.spec.name ?? '', output: record?.output ?? '', isComplete }
    },
    get node() {
      return config.name
    },
    events
  })
  hosted.recover(interpreter.state, attribute)
  cleanup.defer(events.subscribe((event) => hosted.onEvent(event, interpreter.state, attribute)))
  cleanup.defer(async () => await notifier.close())
  cleanup.defer(async () => await housekeeping.stop())
  await housekeeping.start()
}
