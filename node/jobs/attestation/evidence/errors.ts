import { errorsWith } from '../../../../protocol/errors.ts'

/** Evidence, an image or an enrolment that is not accepted. The message says why. */
export class AttestationError extends errorsWith('AttestationError', 'ERR_ATTESTATION') {}
