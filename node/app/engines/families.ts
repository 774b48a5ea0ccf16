/**
 * vLLM's tool call and reasoning parsers for each model family, as named in vLLM 0.32 to 0.35. Other families are
 * served without parsers.
 */
import { type KnownModel, objectIn } from '../../files/models/known-model.ts'
import { chatTemplateOf } from './chat-template.ts'

interface Family {
  /** The `model_type` in config.json. */
  type?: RegExp
  /** A pattern that the chat template must match. */
  writes?: RegExp
  /** For `--tool-call-parser`. */
  tools?: string
  /** For `--reasoning-parser`. */
  thoughts?: string
  /** Enables the reasoning parser only if the chat template matches. Default: always. */
  thinksIf?: RegExp
}

/** Matches a template that opens every response with a reasoning block. */
const OPENS = /(?:assistant|Assistant｜>)(?:\\n|\n)?<think>(?!(?:\\n|\n)*<\/think>)/
/** Also matches a template that lets each request enable reasoning. */
const THINKS = new RegExp(`enable_thinking|${OPENS.source}`)

/** The first match wins. */
const FAMILIES: readonly Family[] = [
  { type: /^gpt_oss$/, tools: 'openai', thoughts: 'openai_gptoss' },
  { type: /^gemma4/, tools: 'gemma4', thoughts: 'gemma4' },
  { type: /^deepseek_v32$/, tools: 'deepseek_v32', thoughts: 'deepseek_v3' },
  { type: /^deepseek_v4$/, tools: 'deepseek_v4', thoughts: 'deepseek_v4' },
  { type: /^minimax_m2$/, tools: 'minimax_m2', thoughts: 'minimax_m2' },
  { type: /^seed_oss$/, tools: 'seed_oss', thoughts: 'seed_oss' },
  { type: /^step3p5$/, tools: 'step3p5', thoughts: 'step3p5' },
  { type: /^olmo3$/, tools: 'olmo3', thoughts: 'olmo3', thinksIf: /<think>/ },
  { type: /^lfm2/, writes: /<\|tool_call_start\|>/, tools: 'lfm2' },
  { type: /^glm/, writes: /<arg_key>/, tools: 'glm45', thoughts: 'glm45', thinksIf: /<think>/ },
  { type: /^nemotron_h/, writes: /<function=/, tools: 'qwen3_coder', thoughts: 'nemotron_v3', thinksIf: THINKS },
  { type: /^granitemoehybrid$/, writes: /<tool_call>/, tools: 'granite4' },
  { type: /^granite/, writes: /<\|tool_call\|>/, tools: 'granite' },
  { type: /^qwen3/, writes: /<function=/, tools: 'qwen3_coder', thoughts: 'qwen3', thinksIf: THINKS },
  { type: /^qwen3/, writes: /<tool_call>/, tools: 'hermes', thoughts: 'qwen3', thinksIf: THINKS },
  // DeepSeek V3.1 omits a tool call's type and the code fences around its arguments.
  { writes: /<｜tool▁sep｜>[^]*```json/, tools: 'deepseek_v3', thoughts: 'deepseek_r1', thinksIf: OPENS },
  { writes: /<｜tool▁sep｜>/, tools: 'deepseek_v31', thoughts: 'deepseek_v3', thinksIf: /<think>/ },
  { writes: /<\|tool_calls_section_begin\|>/, tools: 'kimi_k2', thoughts: 'kimi_k2', thinksIf: /<think>/ },
  { writes: /\[TOOL_CALLS\]/, tools: 'mistral', thoughts: 'mistral', thinksIf: /\[THINK\]/ },
  { writes: /\{"name": function name, "parameters": dictionary/, tools: 'llama3_json' },
  // Qwen 2.5, QwQ, Hermes and many others: JSON between two tags.
  { writes: /<tool_call>(?:\\n|\n)?\{\\?"name\\?"/, tools: 'hermes', thoughts: 'deepseek_r1', thinksIf: OPENS }
]

/** The flags for vLLM's tool call and reasoning parsers. Empty for an unknown family. */
export function parserFlags(model: KnownModel): string[] {
  const template = chatTemplateOf(model)
  // Models in Mistral's native format have no template: vLLM has their prompt format built in.
  const isMistral = template === '' && model.paths.includes('params.json') && model.paths.includes('tekken.json')
  const { model_type: type } = objectIn(model, 'config.json')
  const family = isMistral
    ? { tools: 'mistral' }
    : FAMILIES.find(
        (each) =>
          (each.type?.test(typeof type === 'string' ? type : '') ?? true) && (each.writes?.test(template) ?? true)
      )
  const { tools, thoughts, thinksIf }: Family = family ?? {}
  return [
    ...(tools === undefined ? [] : ['--enable-auto-tool-choice', '--tool-call-parser', tools]),
    ...(thoughts === undefined || thinksIf?.test(template) === false ? [] : ['--reasoning-parser', thoughts])
  ]
}
