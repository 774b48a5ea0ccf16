/** How a model wants its conversations written, as a program in Jinja. It also shows how the model calls tools and thinks. */
import { type KnownModel, objectIn } from '../../files/models/known-model.ts'

/** The templates of a model. Some have another one for requests with tools. Empty if it has none. */
export function chatTemplateOf(model: Pick<KnownModel, 'texts'>): string {
  const inJson = ['chat_template.json', 'tokenizer_config.json'].map((file) => objectIn(model, file)['chat_template'])
  const named = inJson.flatMap((found) => (Array.isArray(found) ? found.map((each) => each?.template) : [found]))
  return [model.texts.get('chat_template.jinja'), ...named].filter((text) => typeof text === 'string').join('\n')
}
