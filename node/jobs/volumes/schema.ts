/** API schema of this node's volumes at providers. */
import * as z from 'zod'
import { StoredVolume } from '../../files/stored-volume.ts'

const Provider = z.object({ peer: z.string(), provider: z.string() })

export const VolumesSchema = z.object({
  volumes: z.array(StoredVolume.extend(Provider.shape)),
  unreachable: z.array(Provider).describe('providers that may have more, except those of pools')
})
