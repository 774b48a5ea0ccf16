/** Helpers for typed state transition tables. */

/** The next state for each state and event. An event that is not listed has no effect. */
type Transitions<S extends string, E extends string> = Readonly<Record<S, Readonly<Partial<Record<E, S>>>>>

/** The events in the rows of a table. */
type EventsOf<T> = { [S in keyof T]: keyof T[S] }[keyof T] & string

/** Freezes a transition table. Its keys define the set of states. */
export function transitions<const T extends { readonly [S in keyof T]: Readonly<Record<string, keyof T>> }>(
  table: T
): Transitions<keyof T & string, EventsOf<T>> {
  for (const row of Object.values(table)) Object.freeze(row)
  return Object.freeze(table) as unknown as Transitions<keyof T & string, EventsOf<T>>
}

/** Builds an enum-like object from the states of a table. */
export function statesOf<S extends string>(table: Readonly<Record<S, unknown>>): { readonly [K in S]: K } {
  return Object.freeze(Object.fromEntries(Object.keys(table).map((state) => [state, state]))) as { [K in S]: K }
}
