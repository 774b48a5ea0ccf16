/** How large results may be, on the provider that packs them and on the requester that fetches them. */
import { ARCHIVE_LIMITS } from './archive/limits.ts'
import type { Config } from '../core/config/index.ts'

const MIB = 1024 * 1024
/** A checkpoint of a small model has 12 GB, and a program often keeps several. */
export const DEFAULT_RESULT_BYTES = 64 * 1024 * MIB

/**
 * The largest result of one provider. Before results had a limit of their own, owners limited them by that for working
 * directories, so a low one still counts.
 * @param maxArchiveBytes the latter, if `swarm provider set` has changed it since the start
 */
export function maxResultBytes(
  { maxResultMib, maxArchiveMib }: Pick<Config, 'maxResultMib' | 'maxArchiveMib'>,
  maxArchiveBytes: number = maxArchiveMib * MIB
): number {
  if (maxResultMib !== undefined) return maxResultMib * MIB
  return maxArchiveBytes < ARCHIVE_LIMITS.maxBytes ? maxArchiveBytes : Math.max(DEFAULT_RESULT_BYTES, maxArchiveBytes)
}
