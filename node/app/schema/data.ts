/** Schemas of requests about datasets and credentials. */
import * as z from 'zod'
import { AbsolutePath } from './common.ts'
import { only } from '../../jobs/fields/kinds.ts'
import { apiSchema } from '../../jobs/fields/schema.ts'

/** The node validates the name, not this schema, because the node's error explains which names are accepted. */
export const DataAddSchema = z.object({
  name: z.string().max(256),
  path: AbsolutePath,
  only: apiSchema(only).optional()
})
/**
 * A request to check files against the `only` rules of datasets, which limit the providers that may receive them,
 * before the files are sent to a running job or another node.
 */
export const DataAdmitSchema = z.object({
  job: z.string().max(256).optional().describe('without a job, every restricted file is refused'),
  path: AbsolutePath,
  morePaths: z.array(AbsolutePath).max(1000).optional(),
  rank: z.int().min(0).optional()
})
/** `hub` is the value of `HF_ENDPOINT`, if the user set it. */
export const HubTokenSchema = z.object({ token: z.string().min(1).max(1024), hub: z.string().max(1024).optional() })
/** `login` holds the docker or podman registry credentials, serialized by `loginText`. */
export const ImageLoginSchema = z.object({ image: z.string().min(1).max(4096), login: z.string().min(1).max(65_536) })
export const BucketUrl = z
  .string()
  .max(2048)
  .regex(/^s3:\/\//, 'must be a URL like s3://BUCKET/PREFIX')
const Key = z.string().max(8192)
/** `endpoint` is '' for AWS. Without `keys`, requests are anonymous. */
export const BucketLoginSchema = z.object({
  urls: z.array(BucketUrl).min(1).max(1000),
  endpoint: z.union([z.literal(''), z.url({ protocol: /^https?$/ }).max(1024)]),
  region: z.string().regex(/^[\w-]{1,64}$/, 'must be a region like us-east-1'),
  keys: z.object({ accessKeyId: Key, secretAccessKey: Key, sessionToken: Key.optional() }).optional(),
  addressing: z.enum(['path', 'virtual']).optional(),
  caBundle: AbsolutePath.optional()
})
export const DataParam = z.object({ name: z.string().max(256) })
