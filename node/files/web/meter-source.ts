/** Attributes a job's downloads to it. */
import { type Meter, metered } from '../../core/usage/web-meter.ts'
import type { BlobSource } from '../blob/source.ts'

/** Attributes all reads of a source to `meter`, regardless of the caller. The source must belong to one job. */
export function meterSource(meter: Meter | undefined, source: BlobSource | undefined): BlobSource | undefined {
  if (source === undefined) return undefined
  const read = source.read.bind(source)
  source.read = async function* (...args) {
    const chunks = read(...args)[Symbol.asyncIterator]()
    try {
      for (;;) {
        const next = await metered(meter, async () => await chunks.next())
        if (next.done === true) return
        yield next.value
      }
    } finally {
      await chunks.return?.()
    }
  }
  return source
}
