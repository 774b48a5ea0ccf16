/** Size limits for results, on the provider that packs them and on the requester that downloads them. */
import { ARCHIVE_LIMITS } from './archive/limits.ts'
import type { Config } from '../core/config/index.ts'

const MIB = 1024 * 1024
/** Even a small model's checkpoint takes 12 GB, and programs often keep several. */
export const DEFAULT_RESULT_BYTES = 64 * 1024 * MIB

/**
 * The maximum size of one provider's result. Without `maxResultMib`, a lowered limit for working directories applies to
 * results too, because owners used it for that before results had their own setting.
 * @param maxArchiveBytes the current limit for working directories, if `swarm provider set` has changed it since
 * startup
 */
export function maxResultBytes(
  { maxResultMib, maxArchiveMib }: Pick<Config, 'maxResultMib' | 'maxArchiveMib'>,
  maxArchiveBytes: number = maxArchiveMib * MIB
): number {
  if (maxResultMib !== undefined) return maxResultMib * MIB
  return maxArchiveBytes < ARCHIVE_LIMITS.maxBytes ? maxArchiveBytes : Math.max(DEFAULT_RESULT_BYTES, maxArchiveBytes)
}
