/** Defines `swarm attest` and its subcommands. */
import type { Command } from 'commander'
import { subcommandAdder } from '../../command/command.ts'

export function addAttestCommands(program: Command): void {
  const load = () => import('./lists.ts')
  const description = 'list the images and machines that --only attested accepts (experimental)'
  const add = subcommandAdder(subcommandAdder(program)('attest', description).runs(load, 'showAttestation'))
  add('build', 'build a locked provider image, and print its measurements')
    .runs(() => import('./build.ts'), 'buildImage')
    .argument('<dir>', 'a new directory for image.efi and disk.img')
    .option('--package <FILE>', "Swarm's npm package (default: this installation)")
    .option('--mirror <URL>', 'Debian archive or snapshot to build from (default: deb.debian.org)')
    .option('--nvidia <FILE...>', "Debian packages of NVIDIA's driver, with its DKMS package (untested)")
  add('identify', "print this machine's TPM key and firmware measurements, as the image does at enrolment").runs(
    () => import('./identify.ts'),
    'identify'
  )
  add('add-image', 'accept machines that have booted this image')
    .runs(load, 'addImage')
    .argument('<name>', 'your name for the image')
    .argument('<file>', 'its unified kernel image')
  add('add-machine', 'accept this machine; somebody whom you trust must have made its file')
    .runs(load, 'addMachine')
    .argument('<name>', 'your name for the machine')
    .argument('<file>', 'its machine.json')
    .option('--amd-chain <FILE>', "the chip's VCEK certificate with AMD's ASK and ARK, as PEM, for its SEV-SNP report")
  add('remove', 'stop accepting an image or a machine')
    .runs(load, 'remove')
    .alias('rm')
    .argument('<name>', 'a name from `swarm attest`')
}
