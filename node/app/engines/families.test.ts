import test from 'ava'
import { knownModel } from './_models.ts'
import { parserFlags } from './families.ts'

/** What is typical of the templates that models are released with. */
const HYBRID = `{{- '<tool_call>\\n{"name": "' }}{%- if enable_thinking is false %}{{- '<think>\\n\\n</think>\\n\\n' }}`
const JSON_TAGS = String.raw`"<tool_call>\n{\"name\": <function-name>, \"arguments\": <args-json-object>}\n</tool_call>"`
const XML_TAGS = String.raw`'<tool_call>\n<function=example_function_name>\n<parameter=example_parameter_1>'`

const flagsOf = (model_type: string, chat_template: unknown): string =>
  parserFlags(knownModel({}, { 'config.json': { model_type }, 'tokenizer_config.json': { chat_template } })).join(' ')
const tools = (name: string): string => `--enable-auto-tool-choice --tool-call-parser ${name}`

test('calls of tools and thoughts are parsed as the chat template of a model writes them', (t) => {
  t.is(flagsOf('qwen3', HYBRID), `${tools('hermes')} --reasoning-parser qwen3`)
  t.is(flagsOf('qwen3', JSON_TAGS), tools('hermes'), 'a model that never thinks')
  t.is(flagsOf('qwen3_moe', XML_TAGS), tools('qwen3_coder'))
  t.is(flagsOf('qwen3_5', `${XML_TAGS} enable_thinking`), `${tools('qwen3_coder')} --reasoning-parser qwen3`)
  t.is(flagsOf('nemotron_h', `${XML_TAGS} enable_thinking`), `${tools('qwen3_coder')} --reasoning-parser nemotron_v3`)
  t.is(flagsOf('qwen2', JSON_TAGS), tools('hermes'))
  t.is(
    flagsOf('qwen2', `${JSON_TAGS} {{- '<|im_start|>assistant\\n<think>\\n' }}`),
    `${tools('hermes')} --reasoning-parser deepseek_r1`
  )
  t.is(
    flagsOf('llama', 'Respond in the format {"name": function name, "parameters": dictionary of'),
    tools('llama3_json')
  )
  t.is(flagsOf('gpt_oss', ''), `${tools('openai')} --reasoning-parser openai_gptoss`)
  const r1 = "'<｜tool▁sep｜>' + tool['function']['name'] + '\\n' + '```json' {{'<｜Assistant｜><think>\\n'}}"
  t.is(flagsOf('deepseek_v3', r1), `${tools('deepseek_v3')} --reasoning-parser deepseek_r1`)
  t.is(
    flagsOf('deepseek_v3', "'<｜tool▁sep｜>' {{'<think>'}}"),
    `${tools('deepseek_v31')} --reasoning-parser deepseek_v3`
  )
})

test('a family that nobody knows gets no flags, and neither does a model without a chat template', (t) => {
  t.is(flagsOf('llama', '<|im_start|>'), '')
  t.is(flagsOf('gpt2', undefined), '')
})

test('templates are found in all files in which models have them, and Mistral’s own format needs none', (t) => {
  t.is(
    flagsOf('mistral', [
      { name: 'default', template: '' },
      { name: 'tool_use', template: '[TOOL_CALLS]' }
    ]),
    tools('mistral')
  )
  t.is(parserFlags(knownModel({}, { 'chat_template.jinja': '[TOOL_CALLS][THINK]' })).at(-1), 'mistral')
  t.is(parserFlags(knownModel({ 'params.json': 0, 'tekken.json': 0 })).join(' '), tools('mistral'))
})
