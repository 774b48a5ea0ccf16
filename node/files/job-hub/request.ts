/**
 * Parses the Hugging Face client requests that the job's hub proxy supports. Only the parsed fields reach the real hub.
 */
import { isRevision } from '../models/address.ts'

export const HUB_PREFIX = '/hub'

/** Old repositories such as `gpt2` have no owner. */
const REPOSITORY_PATTERN = String.raw`(?<name>(?:\w[\w.-]{0,95}/)?\w[\w.-]{0,95})`
const REVISION_AND_PATH_PATTERN = '(?<revision>[^/]+)(?:/(?<path>.*))?'
const API_URL_PATTERN = new RegExp(
  `^/api/(?<type>models|datasets)/${REPOSITORY_PATTERN}(?:/(?<verb>revision|tree|paths-info)/${REVISION_AND_PATH_PATTERN})?$`
)
const FILE_URL_PATTERN = new RegExp(
  `^/(?!api/|spaces/)(?:(?<type>datasets)/)?${REPOSITORY_PATTERN}/(?<verb>resolve)/${REVISION_AND_PATH_PATTERN}$`
)

export interface HubRequest {
  verb: 'revision' | 'tree' | 'paths-info' | 'resolve'
  /** `OWNER/MODEL` or `datasets/OWNER/NAME`. */
  repository: string
  revision: string
  path: string
}

/** Returns undefined for anything other than a download or a file listing. */
export function parseHubRequest(method: string, url: string): HubRequest | undefined {
  const [target = ''] = url.slice(HUB_PREFIX.length).split('?')
  const {
    type,
    name,
    verb = 'revision',
    ...location
  } = (API_URL_PATTERN.exec(target) ?? FILE_URL_PATTERN.exec(target))?.groups ?? {}
  const revision = decodeURIComponent(location['revision'] ?? 'main')
  const methods = verb === 'paths-info' ? ['POST'] : ['GET', 'HEAD']
  if (name === undefined || !isRevision(revision) || !methods.includes(method)) return undefined
  return {
    verb: verb as HubRequest['verb'],
    repository: type === 'datasets' ? `datasets/${name}` : name,
    revision,
    path: decodeURIComponent(location['path'] ?? '')
  }
}
