/** URLs as datasets and as destinations of results: `s3://BUCKET/PREFIX` and `https://HOST/FILE`. */
import { refused } from './errors.ts'

export const MAX_URL_CHARS = 4000

export interface BucketAddress {
  bucket: string
  /** An object or a prefix. As for `aws s3`, it is not percent-encoded. */
  key: string
}

/** Any scheme counts, so that no URL is taken for a path. Path libraries turn `s3://` into `s3:/`. */
export function isUrl(text: string): boolean {
  return /^([a-z][a-z\d+.-]*:\/|s3:|https?:)\//i.test(text)
}

export function isBucketUrl(text: string): boolean {
  return text.startsWith('s3://')
}

/** For messages: the query and the user may be secret. */
export function shownUrl(text: string): string {
  const shown = text.replace(/\/\/[^/]*@/, '//')
  return isBucketUrl(text) ? shown : shown.replace(/[?#].*/s, '')
}

/** @throws BucketError */
export function parseBucketUrl(text: string): BucketAddress {
  const [, bucket, key = ''] = /^s3:\/\/(\w[\w.-]*)(?:\/(\P{Cc}{0,1024}))?$/u.exec(text) ?? []
  if (bucket === undefined)
    throw refused(
      `'${shownUrl(text)}' is not accepted; use s3://BUCKET/PREFIX, with AWS_ENDPOINT_URL for stores other than AWS`
    )
  if (/(^|\/)(\.\.?$|\.{0,2}\/)/.test(key))
    throw refused(`'${text}' is not accepted; use a prefix without empty, '.' or '..' components`)
  return { bucket, key }
}

/** @throws BucketError unless it can be a dataset */
export function checkDataUrl(text: string): void {
  if (!/^https?:/i.test(text)) return void parseBucketUrl(text)
  const url = URL.canParse(text) ? new URL(text) : undefined
  if (url === undefined || text.length > MAX_URL_CHARS || url.username + url.password !== '')
    throw refused(`'${shownUrl(text)}' is not accepted; use https://HOST/FILE, without a user or password`)
  if (url.pathname.endsWith('/')) throw refused(`${shownUrl(text)} is a directory; use the URL of a file`)
}

/** With the slash, `data` does not match `data2/`. */
export function asPrefix(key: string): string {
  return key === '' || key.endsWith('/') ? key : `${key}/`
}
