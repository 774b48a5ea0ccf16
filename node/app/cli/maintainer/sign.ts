/**
 * `swarm maintainer sign`, `combine` and `publish`: sign a draft network file, merge its signatures, and distribute it
 * to all nodes.
 */
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { type NetworkFileBundle, packFile } from '../../../../protocol/network/file-wire.ts'
import { draftProblem } from '../../../../protocol/network/file.ts'
import { joinSignatures, signFile } from '../../../network/maintainers/draft.ts'
import { notFinished } from '../../../network/maintainers/errors.ts'
import { readNetworkFile } from '../../../network/maintainers/read-file.ts'
import { createVerify, loadOrCreateIdentity } from '../../../network/p2p/identity.ts'
import { responseJson } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { connect } from '../../connection/connect.ts'
import { backgroundError, UsageError } from '../../command/errors.ts'
import { shellWord } from '../../format/text.ts'
import { printJson } from '../../terminal/output.ts'
import { write, writeNewNetworkFile } from './files.ts'
import { KEY_FILE } from './key.ts'
import { fileJson, showFile } from './show.ts'
import { checkSignedBefore, recordSignedFile } from './signed-before.ts'
import { canAsk, isInteractive } from '../../terminal/question.ts'

export async function signNetworkFile(
  invocation: Invocation<{ key?: string; yes?: true; replace?: true }>
): Promise<void> {
  const { args, flags, output } = invocation
  const path = resolve(args[0] ?? '')
  const keyFile = resolve(flags.key ?? KEY_FILE)
  if (!existsSync(keyFile)) throw new UsageError(`there is no key in ${keyFile}`, 'specify the key file with --key')
  const bundle = readNetworkFile(path)
  const signed = signFile(bundle, loadOrCreateIdentity(keyFile))
  if (flags.replace !== true) checkSignedBefore(keyFile, bundle)
  if (flags.yes !== true && isInteractive(output)) {
    if (!canAsk(output)) throw backgroundError('nothing was signed')
    showFile(output, bundle)
    const { askYesNo } = await import('../run/progress/confirm.ts')
    if (!(await askYesNo(output.err, 'Sign this?', false, new AbortController().signal)))
      return output.err.line('nothing was signed')
  }
  recordSignedFile(keyFile, signed)
  write(signed, path)
  if (output.json) return printJson(output, { ...fileJson(signed), output: path })
  showFile(output, signed)
  output.err.line(nextStepHint(signed, path))
}

function nextStepHint(bundle: NetworkFileBundle, path: string): string {
  const { network, version } = bundle.file
  if (draftProblem(bundle, createVerify()) !== undefined)
    return `your signature is in ${path}; send it to the next maintainer, or back to whoever collects the signatures`
  return version === 1
    ? `to start the network, run on each machine: swarm start --network ${network} --network-file ${shellWord(path)}`
    : `next, on a machine with a node in the network: swarm maintainer publish ${shellWord(path)}`
}

export async function combineFiles({ args, flags, output }: Invocation<{ output?: string }>): Promise<void> {
  const [first, ...others] = args.map((path) => readNetworkFile(resolve(path)))
  const combined = joinSignatures([first as NetworkFileBundle, ...others])
  // Without --output, overwrite the first input. No signature is lost, since the result includes them all.
  const path = flags.output === undefined ? resolve(args[0] ?? '') : writeNewNetworkFile(combined, flags.output)
  if (flags.output === undefined) write(combined, path)
  if (output.json) return printJson(output, { ...fileJson(combined), output: path })
  showFile(output, combined)
  output.err.line(nextStepHint(combined, path))
}

export async function publishFile(invocation: Invocation<object>): Promise<void> {
  const { args, output } = invocation
  const bundle = readNetworkFile(resolve(args[0] ?? ''))
  const problem = draftProblem(bundle, createVerify())
  if (problem !== undefined) throw notFinished('this file', problem)
  const client = await connect(invocation)
  const file = Buffer.from(packFile(bundle)).toString('base64')
  const view = await responseJson(client['network-file'].$post({ json: { file } }))
  if (output.json) return printJson(output, view)
  output.err.line(`version ${view.version} is being distributed to all nodes of the network ${bundle.file.network}`)
}
