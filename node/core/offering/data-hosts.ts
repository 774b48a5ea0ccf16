/** The setting `dataHosts`: which hosts this node contacts when a job names them. */
import { ANY_IMAGE, NO_IMAGE } from '../../../protocol/fit/image.ts'
import { commaList } from '../text/comma-list.ts'
import { FRIENDS } from './allowed.ts'
import { parseImages } from './images.ts'

export const DATA_HOSTS = 'friends, on, off, or hosts like friends,s3.example.com,http://10.0.0.5:9000'

/**
 * Accepts the same entries as the `images` setting (`on`, which is `ANY_IMAGE`; `off`, which is `NO_IMAGE`; or hosts),
 * plus `friends` wherever `on` is valid. Returns undefined for invalid text.
 */
export function parseDataHosts(text: string): string[] | undefined {
  const entries = commaList(text.toLowerCase())
  return parseImages(entries.map((entry) => (entry === FRIENDS ? ANY_IMAGE : entry)).join(',')) && entries
}

/** Resolves the setting for one requester: `friends` becomes `on` for a friend, and is dropped otherwise. */
export function dataHostsFor(entries: readonly string[], isFriend: boolean): string[] {
  return entries.flatMap((entry) => (entry === FRIENDS ? (isFriend ? [ANY_IMAGE] : []) : [entry]))
}

export function dataHostsText(entries: readonly string[]): string {
  const listed = entries.filter((entry) => ![ANY_IMAGE, NO_IMAGE, FRIENDS].includes(entry))
  const allowsPublicHosts = entries.includes(ANY_IMAGE)
  const hostsForEveryJob = allowsPublicHosts ? ['public HTTPS hosts', ...listed] : listed
  const parts = [
    ...(!allowsPublicHosts && entries.includes(FRIENDS) ? ["public HTTPS hosts for your own and friends' jobs"] : []),
    ...(hostsForEveryJob.length > 0 ? [`${hostsForEveryJob.join(', ')} for every job`] : [])
  ]
  return `${parts.join('; ') || 'none; data passes through its requester'} (--data-hosts)`
}
