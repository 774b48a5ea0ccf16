/** The guarantees of the full sandbox. A provider without root may lack some, and a job may require them. */
import { Egress, RefusalCode, type Requirements, type Versions } from '../messages/messages.ts'
import { type Mismatch, mismatch } from './mismatch.ts'
import { isContainerImage } from './image.ts'

export const GUARANTEES = ['network', 'memory', 'paths', 'user', 'files'] as const
export type Guarantee = (typeof GUARANTEES)[number]

/** Values of `needs.isolation` besides a list of guarantees. */
export const ANY_SANDBOX = 'any'
export const FULL_SANDBOX = 'full'

type IsolationNeeds = Pick<Requirements, 'isolation'>

export function lacks(versions: Pick<Versions, 'lacks'>, capability: Guarantee | 'wireguard'): boolean {
  return versions.lacks?.split(',').includes(capability) === true
}

export function withGuarantee<N extends IsolationNeeds>(needs: N, guarantee: Guarantee): N {
  const { isolation = ANY_SANDBOX } = needs
  if (isolation === FULL_SANDBOX || isolation.split(',').includes(guarantee)) return needs
  return { ...needs, isolation: isolation === ANY_SANDBOX ? guarantee : `${isolation},${guarantee}` }
}

/**
 * Why a provider's sandbox is too weak for a job. A guarantee that this version does not know is met only by the full
 * sandbox.
 */
export function isolationMismatch(
  { isolation = ANY_SANDBOX, egress, image }: IsolationNeeds & Partial<Pick<Requirements, 'egress' | 'image'>>,
  versions: Pick<Versions, 'sandbox' | 'lacks'>
): Mismatch | undefined {
  const { sandbox = FULL_SANDBOX } = versions
  // In the userns sandbox, internet access means sharing the host's network, which is not supported for images.
  const isInHostNetwork = sandbox === 'userns' && egress === Egress.internet
  if (isInHostNetwork && isContainerImage(image))
    return mismatch(RefusalCode.image, 'image', 'an image with internet access', 'the userns sandbox')
  if (isolation === ANY_SANDBOX || sandbox === FULL_SANDBOX) return undefined
  const provided: string[] = GUARANTEES.filter(
    (guarantee) => !lacks(versions, guarantee) && !(isInHostNetwork && guarantee === 'network')
  )
  const unmet = isolation.split(',').filter((guarantee) => !provided.includes(guarantee))
  return unmet.length === 0
    ? undefined
    : mismatch(RefusalCode.isolation, 'isolation', unmet.join(' and '), `the ${sandbox} sandbox`)
}
