/** Schemas of requests about volumes. */
import * as z from 'zod'
import { VOLUME_NAME } from '../../lease/volumes/spec.ts'

export const VolumeParam = z.object({ name: z.string().regex(VOLUME_NAME) })
export const VolumeQuery = z.strictObject({ provider: z.string().max(256).optional() })
