/** Reads a model's Jinja chat template, which also reveals its formats for tool calls and reasoning. */
import { type KnownModel, objectIn } from '../../files/models/known-model.ts'

/** All of a model's templates, concatenated: some have a separate one for tool use. Empty if it has none. */
export function chatTemplateOf(model: Pick<KnownModel, 'texts'>): string {
  const inJson = ['chat_template.json', 'tokenizer_config.json'].map((file) => objectIn(model, file)['chat_template'])
  const named = inJson.flatMap((found) => (Array.isArray(found) ? found.map((each) => each?.template) : [found]))
  return [model.texts.get('chat_template.jinja'), ...named].filter((text) => typeof text === 'string').join('\n')
}
