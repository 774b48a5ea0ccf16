/** In CI a skipped test fails, unless it needs something that `.ci/run` cannot install. */
import type { FileResult } from '../runner/tally.ts'
import { skipReason } from '../runner/tap.ts'

/**
 * A title may list these beside a program. That excuses no missing program, since CI also fails if it could not install
 * one.
 */
const CANNOT_BE_INSTALLED = [
  // Hardware.
  /a GPU|x86-64/,
  // Features of the kernel.
  /BBR|IPv6|FUSE|fanotify|overlay|ID-mapped mount|cgroup v1|Landlock|pidfd_getfd|Linux \d|local Linux file system/,
  /user namespaces|namespaces, also for users/,
  // What a package cache may lack.
  /huggingface\.co|an index with the CPU build/
]

const ADVICE =
  'CI may not skip this. It needs root, the whole git history, and micromamba for the programs of conda-forge.'

export function failAvoidableSkips(result: FileResult): FileResult {
  const isUnavoidable = (title: string): boolean =>
    CANNOT_BE_INSTALLED.some((need) => need.test(skipReason(title) ?? ''))
  const avoidable = result.skips.filter((title) => !isUnavoidable(title))
  if (avoidable.length === 0) return result
  const { totals } = result
  return {
    ...result,
    ok: false,
    totals: { ...totals, skipped: totals.skipped - avoidable.length, failed: totals.failed + avoidable.length },
    skips: result.skips.filter(isUnavoidable),
    failures: [...result.failures, ...avoidable.map((title) => ({ title, lines: [ADVICE] }))]
  }
}
