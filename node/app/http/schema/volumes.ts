/** Schemas of volumes. */
import * as z from 'zod'
import { StoredVolume } from '../../../files/stored-volume.ts'
import { VOLUME_NAME } from '../../../lease/volumes/spec.ts'

const Provider = z.object({ peer: z.string(), provider: z.string() })

export const VolumeParam = z.object({ name: z.string().regex(VOLUME_NAME) })
export const VolumeQuery = z.strictObject({ provider: z.string().max(256).optional() })
export const VolumesSchema = z.object({
  volumes: z.array(StoredVolume.extend(Provider.shape)),
  unreachable: z.array(Provider)
})
