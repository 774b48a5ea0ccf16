/** Converts a run's trace into named entries, for replays. */
import type { Part } from './part.ts'
import type { SimulateOptions, TraceEntry } from './result.ts'
import type { TraceListener } from './world.ts'

/**
 * Maps numeric codes to the names that simulator components give their event kinds and facts (outcomes recorded in the
 * trace).
 */
export class KindNames {
  #events: string[] = ['']
  #facts = new Map<number, string>()

  constructor(parts: readonly Part[]) {
    for (const { name, kinds, kindNames = [], factNames = {} } of parts) {
      for (let kind = 0; kind < kinds; kind++) this.#events.push(`${name}.${kindNames[kind] ?? kind}`)
      for (const [fact, kind] of Object.entries(factNames)) {
        const existingName = this.#facts.get(kind)
        if (existingName !== undefined)
          throw new Error(`fact ${kind} is both ${existingName} and ${name}.${fact}; give one of them another number`)
        this.#facts.set(kind, `${name}.${fact}`)
      }
    }
  }

  /** For example `kad.request`. */
  event(kind: number): string {
    return this.#events[kind] ?? `kind ${kind}`
  }

  fact(kind: number): string {
    return this.#facts.get(kind) ?? `fact ${kind}`
  }
}

/** A listener that forwards only the entries of the selected node and time range. */
export function listenerOf(
  { node: selectedNode, fromMs = 0, untilMs = Infinity, onEntry }: NonNullable<SimulateOptions['keepTrace']>,
  names: () => KindNames
): TraceListener {
  const isWanted = (atMs: number, node: number): boolean =>
    (selectedNode === undefined || node === selectedNode) && atMs >= fromMs && atMs <= untilMs
  const emit = (entry: TraceEntry): void => {
    if (isWanted(entry.atMs, entry.node)) onEntry(entry)
  }
  return {
    event: (atMs, kind, node, a, b) => emit({ atMs, node, name: names().event(kind), values: [a, b] }),
    fact: (atMs, kind, node, value) => emit({ atMs, node, name: names().fact(kind), values: [value] }),
    note: (atMs, node, text) => {
      if (isWanted(atMs, node)) onEntry({ atMs, node, name: 'note', values: [], text: text() })
    }
  }
}
