/**
 * Stores objects so that kernel events can refer to them by index, because an event carries only two 32-bit numbers.
 */

/** An indexed object store. An index is reused after its object is removed. */
export class Pool<T> {
  #items: Array<T | undefined> = []
  #free: number[] = []

  /** Number of objects. */
  get size(): number {
    return this.#items.length - this.#free.length
  }

  /** Stores an object and returns its index. */
  put(item: T): number {
    const index = this.#free.pop()
    if (index === undefined) return this.#items.push(item) - 1
    this.#items[index] = item
    return index
  }

  /** Removes an object and returns it. */
  take(index: number): T {
    const item = this.#items[index] as T
    this.#items[index] = undefined
    this.#free.push(index)
    return item
  }

  /** Returns an object without removing it. */
  get(index: number): T {
    return this.#items[index] as T
  }
}
