/** Text about the files that a program wrote outside of its results. */
import type { JobResult } from '../../jobs/job.ts'
import { plain } from '../format/text.ts'
import { bytes } from '../format/units.ts'

const MAX_NAMED = 5

/** One line for each provider that has such files, as in `anna: ~/logs (2 MB), /tmp/model.pt (8 B)`. */
export function outsideLines(result: JobResult | undefined): string[] {
  return (result?.providers ?? []).flatMap(({ name, writtenOutside }) => {
    if (writtenOutside === undefined) return []
    const named = writtenOutside
      .slice(0, MAX_NAMED)
      .map(({ path, sizeBytes }) => `${plain(path)} (${bytes(sizeBytes)})`)
    return `${plain(name)}: ${named.join(', ')}${writtenOutside.length > MAX_NAMED ? ' and more' : ''}`
  })
}

/** A job with an image can also write where no flag returns its files. */
export function outsideAdvice(result: JobResult | undefined): string {
  const paths = (result?.providers ?? []).flatMap(({ writtenOutside = [] }) => writtenOutside.map(({ path }) => path))
  const returnable = paths.filter((path) => path.startsWith('~/') || path.startsWith('/tmp/'))
  if (returnable.length === paths.length) return 'to get these files, run with --in-place'
  const flag = returnable.length === 0 ? '' : '; --in-place returns those in ~ and /tmp'
  return `to get these files, write them to the working directory${flag}`
}
