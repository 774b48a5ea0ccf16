/** Defines `swarm finetune`. */
import { Command } from 'commander'
import { subcommandAdder } from '../../command/command.ts'
import { addFlags, addRunFlags, warnIfRepeated, rejectRepeatedList, collectRepeated } from '../../submit/job/flags.ts'
import { TRAINING_FIELDS } from '../../engines/training/flags.ts'

/** `swarm run` flags that apply only to a user's own program. */
const EXCLUDED_RUN_FLAGS =
  'nodes maxNodes totalGpus minNodes perNode sync shared replaceSlow workingDir data ray image extra group setup setupInputs repository gitHistory include shellEnv inPlace unset'.split(
    ' '
  )

const HELP_OVERRIDES: Readonly<Record<string, string>> = {
  name: 'job name (default: finetune)',
  gpus: '1 finds a GPU that fits, or splits the model across providers; a size like 24GB.. never splits (default: train on CPUs)',
  memory: 'memory per provider, like 16GB (default: estimated from the model)',
  requirements:
    'pip requirements file that replaces the tested versions of torch, transformers, PEFT and bitsandbytes; can be repeated',
  restarts: 'fail after this many consecutive restarts without progress (default: 10)'
}

export function addFinetuneCommand(program: Command): void {
  const finetune = subcommandAdder(program)('finetune', 'train a LoRA adapter for a language model')
    .runs(() => import('./finetune.ts'), 'finetune')
    .usage('hf:OWNER/MODEL EXAMPLES [flags] | --resume JOB [flags]')
    .argument('[model]', 'base model, like hf:Qwen/Qwen3-0.6B')
    .argument('[examples]', 'JSONL, JSON, CSV, Parquet or text file, or hf:datasets/OWNER/NAME[/SUBSET][/SPLIT]')
    .addHelpText('after', '\nExample:\n  swarm finetune hf:Qwen/Qwen3-0.6B examples.jsonl --gpus 1')
    .optionsGroup('Training:')
    .option(
      '--resume <JOB>',
      'continue a stopped fine-tuning, with its model, examples and flags; with --export, also export a finished one'
    )
    .option(
      '--validation <FILE|N%>',
      'held-out examples, whose loss is reported during training: a file, a hub dataset, or a share of the examples like 5%',
      warnIfRepeated('--validation')
    )
    .option(
      '--columns <NAME=COLUMN,…>',
      'your names of the columns, like instruction=question,output=answer; NAME= ignores the column NAME',
      rejectRepeatedList('--columns')
    )
    .option('--chat', "train each prompt and completion as a conversation, with the model's chat template")
    .option(
      '--row-per-answer',
      'train each answer in a row of its own, with exactly the history that a service sends; slower'
    )
  addFlags(finetune, TRAINING_FIELDS).option(
    '--export <FORMAT>',
    'also return the whole model: merged for transformers, or gguf for llama.cpp and Ollama; can be repeated',
    collectRepeated
  )
  for (const option of addRunFlags(new Command()).options) {
    const name = option.attributeName()
    option.description = HELP_OVERRIDES[name] ?? option.description
    if (!EXCLUDED_RUN_FLAGS.includes(name)) finetune.addOption(option)
  }
}
