/** Reads many store entries in batches, and yields to the event loop between them. */
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import type { Section } from './database.ts'

export type Entry = [key: string, value: Uint8Array]

export interface SliceOptions {
  gt?: string
  gte?: string
  lt?: string
  reverse?: boolean
  /** How much the database reads ahead. @default 16384 */
  highWaterMarkBytes?: number
}

/** Yields the entries of a section in slices of at most `perSlice`, each in its own iteration of the event loop. */
export async function* entrySlices(section: Section, perSlice: number, options: SliceOptions): AsyncGenerator<Entry[]> {
  const iterator = section.iterator(options)
  try {
    for (;;) {
      const entries = await iterator.nextv(perSlice)
      if (entries.length === 0) return
      yield entries
      await yieldToEventLoop()
    }
  } finally {
    await iterator.close()
  }
}
