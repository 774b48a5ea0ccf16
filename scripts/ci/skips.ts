/** In CI a skipped test fails, unless it needs something that `.ci/run` cannot install. */
import type { FileResult } from '../runner/tally.ts'
import { skipReason } from '../runner/tap.ts'

/** Hardware, kernel features, and hosts that a package cache may lack. */
const CANNOT_BE_INSTALLED = [
  'a GPU',
  'x86-64',
  'BBR',
  'IPv6',
  'FUSE',
  'cgroup v1',
  'ID-mapped mounts',
  'huggingface.co',
  'an index with the CPU build'
]

export function failAvoidableSkips(result: FileResult): FileResult {
  const isUnavoidable = (title: string): boolean =>
    CANNOT_BE_INSTALLED.some((need) => skipReason(title)?.includes(need))
  const avoidable = result.skips.filter((title) => !isUnavoidable(title))
  if (avoidable.length === 0) return result
  const { totals } = result
  const lines = [
    'CI may not skip this. Run it as root, and let scripts/setup/test-programs.sh install what is missing.'
  ]
  return {
    ...result,
    ok: false,
    totals: { ...totals, skipped: totals.skipped - avoidable.length, failed: totals.failed + avoidable.length },
    skips: result.skips.filter(isUnavoidable),
    failures: [...result.failures, ...avoidable.map((title) => ({ title, lines }))]
  }
}
