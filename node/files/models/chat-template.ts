/** Reads a model's Jinja chat template, which also reveals its formats for tool calls and reasoning. */
import { type KnownModel, modelConfigIn } from './known-model.ts'

/** All of a model's templates, concatenated: some have a separate one for tool use. Empty if it has none. */
export function chatTemplateOf(model: Pick<KnownModel, 'texts'>): string {
  const jsonEntries = ['chat_template.json', 'tokenizer_config.json'].map(
    (file) => modelConfigIn(model, file)['chat_template']
  )
  const templates = jsonEntries.flatMap((entry) =>
    Array.isArray(entry) ? entry.map((each) => each?.template) : [entry]
  )
  return [model.texts.get('chat_template.jinja'), ...templates].filter((text) => typeof text === 'string').join('\n')
}
