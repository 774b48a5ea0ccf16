/** The setting `dataHosts`: which hosts this node contacts when a job names them. */
import { ANY_IMAGE, NO_IMAGE } from '../../../protocol/fit/image.ts'
import { commaList } from '../text/comma-list.ts'
import { FRIENDS } from './allowed.ts'
import { parseImages } from './images.ts'

export const DATA_HOSTS = 'friends, on, off, or hosts like friends,s3.example.com,http://10.0.0.5:9000'

/** The words of the setting `images`, and `friends` wherever `on` may stand. Undefined for any other text. */
export function parseDataHosts(text: string): string[] | undefined {
  const words = commaList(text.toLowerCase())
  return parseImages(words.map((word) => (word === FRIENDS ? ANY_IMAGE : word)).join(',')) && words
}

/** The setting for one requester, in which `friends` has become `on` or nothing. */
export function dataHostsFor(words: readonly string[], isFriend: boolean): string[] {
  return words.flatMap((word) => (word === FRIENDS ? (isFriend ? [ANY_IMAGE] : []) : [word]))
}

export function dataHostsText(words: readonly string[]): string {
  const listed = words.filter((word) => ![ANY_IMAGE, NO_IMAGE, FRIENDS].includes(word))
  const isOpen = words.includes(ANY_IMAGE)
  const forAll = isOpen ? ['public HTTPS hosts', ...listed] : listed
  const parts = [
    ...(!isOpen && words.includes(FRIENDS) ? ["public HTTPS hosts for your own and friends' jobs"] : []),
    ...(forAll.length > 0 ? [`${forAll.join(', ')} for every job`] : [])
  ]
  return `${parts.join('; ') || 'none; data passes through its requester'} (--data-hosts)`
}
