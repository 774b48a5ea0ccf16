/** Recognizes the launchers of PyTorch trainings in a command. `_swarm_ray/launchers.py` gives them their flags. */
import { basename } from 'node:path'

const LAUNCHERS = [
  ...['torchrun', 'torch.distributed.run', 'torch.distributed.launch'],
  ...['accelerate launch', 'accelerate-launch', 'accelerate.commands.launch', 'deepspeed', 'deepspeed.launcher.runner']
]

/** The launcher that the command starts with, such as `accelerate launch`. */
export function launcherOf(command: readonly string[]): string | undefined {
  const words = command.filter((word) => !word.startsWith('-')).map((word) => basename(word))
  const [name = '', subcommand] = words.slice(/^python[\d.]*$/.test(words[0] ?? '') ? 1 : 0)
  return [name, `${name} ${subcommand}`].find((each) => LAUNCHERS.includes(each))
}

/** The launcher's long flags with their values, such as `nproc-per-node`. What follows the script is the script's. */
export function launcherFlags(command: readonly string[]): Map<string, string> {
  const flags = new Map<string, string>()
  const start = command.findIndex((_, index) => launcherOf(command.slice(0, index + 1)) !== undefined)
  const words = start < 0 ? [] : command.slice(start + 1)
  for (const [index, word] of words.entries()) {
    if (word.startsWith('--')) {
      const [name = '', value = words[index + 1] ?? ''] = word.slice(2).split('=')
      flags.set(name.replaceAll('_', '-'), value)
      continue
    }
    const isValue = /^--[^=]+$/.test(words[index - 1] ?? '') && !word.endsWith('.py')
    if (!isValue) break
  }
  return flags
}
