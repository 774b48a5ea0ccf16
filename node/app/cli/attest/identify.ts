/** `swarm attest identify`: prints what a requester needs to enrol this machine. It needs no node. */
import { readIdentity } from '../../../jobs/attestation/evidence/tpm.ts'
import type { Invocation } from '../../command/command.ts'
import { printJson } from '../../terminal/output.ts'

export async function identify({ output }: Invocation<object>): Promise<void> {
  printJson(output, await readIdentity())
}
