/** A helper for growing typed arrays. */

/** Copies `from` to the beginning of the larger array `to`, and returns `to`. */
export function copyIntoLarger<T extends Uint8Array | Uint16Array | Int32Array | Uint32Array | Float64Array>(
  from: T,
  to: T
): T {
  to.set(from)
  return to
}
