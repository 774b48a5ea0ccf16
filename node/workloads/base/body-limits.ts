/** How much memory the gateway gives to the bodies of requests. */

/** Enough for many images in a prompt, and for anything that OpenAI's API accepts. */
export const MAX_BODY_BYTES = 64 * 1024 * 1024
const MAX_BYTES = 512 * 1024 * 1024
/** A body is also copied and parsed, and the node needs memory for its other work. */
const SHARE_OF_NODE = 1 / 6
const SHARE_OF_GUEST = 1 / 4

/** The memory limit of a deputy's node. Like its disk quota, it is process-wide. */
let nodeBytes = Infinity

export function setMemoryLimit(bytes: number): void {
  nodeBytes = bytes
}

/** The memory for all request bodies, and for those of one guest. The largest request fits into each. */
export function bodyLimits(): { totalBytes: number; guestBytes: number } {
  const bytes = Math.min(MAX_BYTES, nodeBytes * SHARE_OF_NODE)
  return {
    totalBytes: Math.max(MAX_BODY_BYTES, Math.floor(bytes)),
    guestBytes: Math.max(MAX_BODY_BYTES, Math.floor(bytes * SHARE_OF_GUEST))
  }
}
