/**
 * `swarm attest`, `add-image`, `add-machine` and `remove`: manage the allowlists of boot images and machines that
 * `--only attested` accepts.
 */
import { readFileSync, statSync } from 'node:fs'
import { readTextFile } from '../../../core/disk/text-file.ts'
import { tryParseJsonObject } from '../../../core/text/json.ts'
import { measurementsOf } from '../../../jobs/attestation/evidence/measurements.ts'
import { IdentitySchema } from '../../../jobs/attestation/evidence/schema.ts'
import type { AttestationView } from '../../../jobs/attestation/schema.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { ensureNode } from '../../connection/background.ts'
import { findNode } from '../../connection/connect.ts'
import { peerText } from '../../format/machines.ts'
import { printTable } from '../../format/table.ts'
import { ago, shortPeer } from '../../format/units.ts'
import { responseJson, type ApiClient } from '../../http/client.ts'
import { type Output, printJson } from '../../terminal/output.ts'
import { warnOfRunningJobs } from '../people/running-jobs.ts'

/** A unified kernel image is tens of MB. This limit rejects the root disk image, which is easily mistaken for it. */
const MAX_IMAGE_BYTES = 512 * 2 ** 20
const SHOWN_DIGEST_CHARS = 16

async function clientOf(invocation: Invocation<object>): Promise<ApiClient> {
  return await ensureNode(await findNode(invocation.flags, invocation.env), invocation)
}

export async function showAttestation(invocation: Invocation<object>): Promise<void> {
  const client = await clientOf(invocation)
  print(invocation.output, await responseJson(client.attestation.$get()))
}

export async function addImage(invocation: Invocation<object>): Promise<void> {
  const [name = '', file = ''] = invocation.args
  const stats = statSync(file, { throwIfNoEntry: false })
  if (stats?.isFile() !== true || stats.size > MAX_IMAGE_BYTES)
    throw new UsageError(`${file} is not a unified kernel image`, 'give the .efi file that `swarm attest build` made')
  const json = measurementsOf(readFileSync(file))
  const client = await clientOf(invocation)
  print(invocation.output, await responseJson(client.attestation.images[':name'].$put({ param: { name }, json })))
}

export async function addMachine(invocation: Invocation<{ amdChain?: string }>): Promise<void> {
  const { args, flags, output } = invocation
  const [name = '', file = ''] = args
  const { data: identity } = IdentitySchema.safeParse(tryParseJsonObject(readTextFile(file)))
  if (identity === undefined)
    throw new UsageError(`${file} is not a machine's identity`, 'give the machine.json that the image wrote')
  const amdChain = flags.amdChain === undefined ? undefined : readTextFile(flags.amdChain)
  const client = await clientOf(invocation)
  const json = { identity, amdChain }
  print(output, await responseJson(client.attestation.machines[':name'].$put({ param: { name }, json })))
}

export async function remove(invocation: Invocation<object>): Promise<void> {
  const [name = ''] = invocation.args
  const client = await clientOf(invocation)
  print(invocation.output, await responseJson(client.attestation[':name'].$delete({ param: { name } })))
  const { err } = invocation.output
  if (await warnOfRunningJobs(client, err))
    err.line('replicas and map workers with --only attested get nothing more there, and stop by themselves')
}

function print(output: Output, view: AttestationView): void {
  if (output.json) return printJson(output, view)
  const { out, err } = output
  const { images, machines, attested, refused } = view
  const nowAt = Date.now()
  if (images.length === 0) err.line('no images; list one with: swarm attest add-image NAME FILE')
  else
    printTable(out, images, [
      { head: 'IMAGE', cell: ({ name }) => name },
      { head: 'PCR 11', cell: ({ pcr11 }) => pcr11.slice(0, SHOWN_DIGEST_CHARS) }
    ])
  const stateOf = (name: string): string => {
    const verdict = attested.find(({ machine }) => machine === name)
    return verdict === undefined
      ? 'not attested'
      : `attested ${ago(verdict.at, nowAt)}, with ${verdict.image}, as ${shortPeer(verdict.peer)}`
  }
  if (images.length > 0 && machines.length > 0) out.line()
  if (machines.length === 0) err.line('no machines; list one with: swarm attest add-machine NAME FILE')
  else
    printTable(out, machines, [
      { head: 'MACHINE', cell: ({ name }) => name },
      { head: 'TPM KEY', cell: ({ fingerprint }) => fingerprint.slice(0, SHOWN_DIGEST_CHARS) },
      { head: 'SEV-SNP', leaveOut: 1, cell: ({ hasSnpReport }) => (hasSnpReport ? 'verified' : 'no') },
      { head: 'STATE', wraps: true, cell: ({ name }) => stateOf(name) }
    ])
  for (const { peer, reason, at } of refused)
    err.line(`refused ${shortPeer(peer)} ${ago(at, nowAt)}: ${peerText(reason)}`)
}
