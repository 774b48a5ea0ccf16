/**
 * A pool of buffers for chunks. Allocating fresh memory costs 8 ms of CPU per MiB in page faults, zeroing and garbage
 * collection, which is more than the network transfer costs (3 ms).
 */

/** Smaller buffers do not go into the pool. */
const MIN_POOLED_BYTES = 64 * 1024
const SIZE_STEP_BYTES = 1024 * 1024
/** Maximum total size of the idle buffers. */
const MAX_POOL_BYTES = 16 * SIZE_STEP_BYTES

const idleBuffersBySize = new Map<number, ArrayBuffer[]>()
/** Buffers that were taken and not returned. */
const buffersInUse = new WeakSet<ArrayBuffer>()
let idleBytes = 0

/**
 * Returns an uninitialized buffer, which the caller must overwrite completely. Its last user may release it with
 * `returnBuffer`.
 */
export function takeBuffer(length: number): Uint8Array<ArrayBuffer> {
  if (length < MIN_POOLED_BYTES) return new Uint8Array(new ArrayBuffer(length))
  const size = Math.ceil(length / SIZE_STEP_BYTES) * SIZE_STEP_BYTES
  const memory = idleBuffersBySize.get(size)?.pop()
  if (memory !== undefined) idleBytes -= size
  const buffer = memory ?? Buffer.allocUnsafeSlow(size).buffer
  buffersInUse.add(buffer)
  return new Uint8Array(buffer, 0, length)
}

/** Returns a buffer that nobody uses any more. Ignores buffers that are not from the pool or were returned before. */
export function returnBuffer({ buffer }: Uint8Array): void {
  if (!(buffer instanceof ArrayBuffer) || !buffersInUse.delete(buffer)) return
  const size = buffer.byteLength
  if (idleBytes + size > MAX_POOL_BYTES) return
  idleBytes += size
  idleBuffersBySize.set(size, [...(idleBuffersBySize.get(size) ?? []), buffer])
}
