/** Routes below `/v1/attestation`: the images and machines that `--only attested` accepts. */
import { Hono } from 'hono'
import * as z from 'zod'
import { MeasurementsSchema } from '../../../jobs/attestation/evidence/schema.ts'
import { EnrolmentSchema } from '../../../jobs/attestation/schema.ts'
import { FRIEND_NAME } from '../../../core/text/only.ts'
import type { ApiContext } from '../context.ts'
import { accept } from '../validate.ts'

const NameParam = z.object({
  name: z.string().regex(FRIEND_NAME, 'must be 1 to 32 letters, digits, dots, dashes or underscores')
})

export function attestationRoutes({ node }: ApiContext) {
  const name = accept('param', NameParam)
  return new Hono()
    .get('/', (c) => c.json(node.attestation.view))
    .put('/images/:name', name, accept('json', MeasurementsSchema), (c) => {
      node.attestation.addImage(c.req.valid('param').name, c.req.valid('json'))
      return c.json(node.attestation.view)
    })
    .put('/machines/:name', name, accept('json', EnrolmentSchema), (c) => {
      node.attestation.addMachine(c.req.valid('param').name, c.req.valid('json'))
      return c.json(node.attestation.view)
    })
    .delete('/:name', name, (c) => {
      node.attestation.remove(c.req.valid('param').name)
      return c.json(node.attestation.view)
    })
}
