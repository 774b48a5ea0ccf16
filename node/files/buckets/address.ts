/** Parses and validates the URLs of datasets and result destinations: `s3://BUCKET/PREFIX` and `https://HOST/FILE`. */
import { refused } from './errors.ts'

export const MAX_URL_CHARS = 4000

export interface BucketAddress {
  bucket: string
  /** An object or a prefix. As for `aws s3`, it is not percent-encoded. */
  key: string
}

/**
 * Accepts any scheme, so that no URL is mistaken for a path. Also accepts `s3:/`, because path libraries collapse the
 * slashes.
 */
export function isUrl(text: string): boolean {
  return /^([a-z][a-z\d+.-]*:\/|s3:|https?:)\//i.test(text)
}

export function isBucketUrl(text: string): boolean {
  return text.startsWith('s3://')
}

/** Redacts a URL for display, since its query and user info may be secret. */
export function redactedUrl(text: string): string {
  const shown = text.replace(/\/\/[^/]*@/, '//')
  return isBucketUrl(text) ? shown : shown.replace(/[?#].*/s, '')
}

/** @throws BucketError */
export function parseBucketUrl(text: string): BucketAddress {
  const [, bucket, key = ''] = /^s3:\/\/(\w[\w.-]*)(?:\/(\P{Cc}{0,1024}))?$/u.exec(text) ?? []
  if (bucket === undefined)
    throw refused(
      `'${redactedUrl(text)}' is not accepted; use s3://BUCKET/PREFIX, with AWS_ENDPOINT_URL for stores other than AWS`
    )
  if (/(^|\/)(\.\.?$|\.{0,2}\/)/.test(key))
    throw refused(`'${text}' is not accepted; use a prefix without empty, '.' or '..' components`)
  return { bucket, key }
}

/** @throws BucketError if the URL is not valid for a dataset */
export function checkDataUrl(text: string): void {
  if (!/^https?:/i.test(text)) return void parseBucketUrl(text)
  const url = URL.canParse(text) ? new URL(text) : undefined
  if (url === undefined || text.length > MAX_URL_CHARS || url.username + url.password !== '')
    throw refused(`'${redactedUrl(text)}' is not accepted; use https://HOST/FILE, without a user or password`)
  if (url.pathname.endsWith('/')) throw refused(`${redactedUrl(text)} is a directory; use the URL of a file`)
}

/** Appends a slash, so that `data` does not match `data2/`. */
export function asPrefix(key: string): string {
  return key === '' || key.endsWith('/') ? key : `${key}/`
}
