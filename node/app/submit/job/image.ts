/** Flag checks, commands and names for jobs in a container image, which has its own program, packages and versions. */
import { basename } from 'node:path'
import { NO_RAY } from '../../../../protocol/fit/versions.ts'
import { isNone } from '../../../jobs/fields/kinds.ts'
import type { FieldFlags } from '../../../jobs/fields/parts.ts'
import { UsageError } from '../../command/errors.ts'
import type { LabelOf } from './needs.ts'
import { toSandboxPath } from './typed-command.ts'

/** @throws UsageError for flags that conflict with `--image`, before any provider is contacted */
export function rejectImageConflicts(flags: FieldFlags, label: LabelOf): void {
  const { image, apt, requirements, ray, python, nodes, perNode } = flags
  if (image === undefined) return
  const reject = (flag: string, why: string, fix: string): never => {
    throw new UsageError(`${label(flag)} cannot be combined with ${label('image')}: ${why}`, fix)
  }
  if (requirements !== undefined && !isNone(requirements))
    reject(
      'requirements',
      'an image has its own packages',
      'install them in the Dockerfile with `RUN pip install …` and build with --image .'
    )
  if (flags.with !== undefined)
    reject('with', 'an image has its own packages', "install them with --setup 'pip install …', or in the Dockerfile")
  if (apt !== undefined)
    reject(
      'apt',
      'an image has its own packages',
      'install them in the Dockerfile with `RUN apt-get install …` and build with --image .'
    )
  if (python !== undefined)
    reject('python', 'an image has its own Python', 'use an image with this version, such as python:3.12')
  if (Number(nodes ?? 1) > 1 && perNode !== true && flags.sync === undefined && (ray === undefined || ray === NO_RAY))
    throw new UsageError(
      `${label('nodes')}: without Ray, a program in an image uses one provider`,
      "add --per-node to run it once on each node, as torchrun expects, or specify the image's Ray version, such as --ray 2.60.0"
    )
}

/** Adapts a command to an image, which has its own programs and sees the working directory at `/work`. */
export function commandInImage(command: readonly string[], folder: string): string[] {
  const [line = '', ...others] = command
  // Small images have no bash.
  if (others.length === 0 && /\s/.test(line.trim())) return ['sh', '-c', line]
  return command.map((word) => toSandboxPath(word, folder))
}

/** The name of a job that runs the image's entry point: `vllm-openai` for `docker.io/vllm/vllm-openai:v0.11`. */
export function jobNameFromImage(image: string): string {
  return basename(image).replace(/(\.tar.*|\.tgz|[:@].*)$/, '')
}
