/**
 * vLLM's tool call and reasoning parsers for each model family, as named in vLLM 0.32 to 0.35. Other families are
 * served without parsers.
 */
import { type KnownModel, modelConfigIn } from '../../files/models/known-model.ts'
import { chatTemplateOf } from '../../files/models/chat-template.ts'

interface Family {
  /** The `model_type` in config.json. */
  type?: RegExp
  /** A pattern that the chat template must match. */
  templatePattern?: RegExp
  /** For `--tool-call-parser`. */
  tools?: string
  /** For `--reasoning-parser`. */
  reasoningParser?: string
  /** Enables the reasoning parser only if the chat template matches. Default: always. */
  reasoningPattern?: RegExp
}

/** Matches a template that opens every response with a reasoning block. */
const ALWAYS_REASONS = /(?:assistant|Assistant｜>)(?:\\n|\n)?<think>(?!(?:\\n|\n)*<\/think>)/
/** Also matches a template that lets each request enable reasoning. */
const CAN_REASON = new RegExp(`enable_thinking|${ALWAYS_REASONS.source}`)

/** The first match wins. */
const FAMILIES: readonly Family[] = [
  { type: /^gpt_oss$/, tools: 'openai', reasoningParser: 'openai_gptoss' },
  { type: /^gemma4/, tools: 'gemma4', reasoningParser: 'gemma4' },
  { type: /^deepseek_v32$/, tools: 'deepseek_v32', reasoningParser: 'deepseek_v3' },
  { type: /^deepseek_v4$/, tools: 'deepseek_v4', reasoningParser: 'deepseek_v4' },
  { type: /^minimax_m2$/, tools: 'minimax_m2', reasoningParser: 'minimax_m2' },
  { type: /^seed_oss$/, tools: 'seed_oss', reasoningParser: 'seed_oss' },
  { type: /^step3p5$/, tools: 'step3p5', reasoningParser: 'step3p5' },
  { type: /^olmo3$/, tools: 'olmo3', reasoningParser: 'olmo3', reasoningPattern: /<think>/ },
  { type: /^lfm2/, templatePattern: /<\|tool_call_start\|>/, tools: 'lfm2' },
  { type: /^glm/, templatePattern: /<arg_key>/, tools: 'glm45', reasoningParser: 'glm45', reasoningPattern: /<think>/ },
  {
    type: /^nemotron_h/,
    templatePattern: /<function=/,
    tools: 'qwen3_coder',
    reasoningParser: 'nemotron_v3',
    reasoningPattern: CAN_REASON
  },
  { type: /^granitemoehybrid$/, templatePattern: /<tool_call>/, tools: 'granite4' },
  { type: /^granite/, templatePattern: /<\|tool_call\|>/, tools: 'granite' },
  {
    type: /^qwen3/,
    templatePattern: /<function=/,
    tools: 'qwen3_coder',
    reasoningParser: 'qwen3',
    reasoningPattern: CAN_REASON
  },
  {
    type: /^qwen3/,
    templatePattern: /<tool_call>/,
    tools: 'hermes',
    reasoningParser: 'qwen3',
    reasoningPattern: CAN_REASON
  },
  // DeepSeek V3 puts code fences around a tool call's arguments. V3.1, the next entry, omits them and the call's type.
  {
    templatePattern: /<｜tool▁sep｜>[^]*```json/,
    tools: 'deepseek_v3',
    reasoningParser: 'deepseek_r1',
    reasoningPattern: ALWAYS_REASONS
  },
  {
    templatePattern: /<｜tool▁sep｜>/,
    tools: 'deepseek_v31',
    reasoningParser: 'deepseek_v3',
    reasoningPattern: /<think>/
  },
  {
    templatePattern: /<\|tool_calls_section_begin\|>/,
    tools: 'kimi_k2',
    reasoningParser: 'kimi_k2',
    reasoningPattern: /<think>/
  },
  { templatePattern: /\[TOOL_CALLS\]/, tools: 'mistral', reasoningParser: 'mistral', reasoningPattern: /\[THINK\]/ },
  { templatePattern: /\{"name": function name, "parameters": dictionary/, tools: 'llama3_json' },
  // Qwen 2.5, QwQ, Hermes and many others: JSON between two tags.
  {
    templatePattern: /<tool_call>(?:\\n|\n)?\{\\?"name\\?"/,
    tools: 'hermes',
    reasoningParser: 'deepseek_r1',
    reasoningPattern: ALWAYS_REASONS
  }
]

/** The flags for vLLM's tool call and reasoning parsers. Empty for an unknown family. */
export function parserFlags(model: KnownModel): string[] {
  const template = chatTemplateOf(model)
  // Models in Mistral's native format have no template: vLLM has their prompt format built in.
  const isMistral = template === '' && model.paths.includes('params.json') && model.paths.includes('tekken.json')
  const { model_type: type } = modelConfigIn(model, 'config.json')
  const family = isMistral
    ? { tools: 'mistral' }
    : FAMILIES.find(
        (each) =>
          (each.type?.test(typeof type === 'string' ? type : '') ?? true) &&
          (each.templatePattern?.test(template) ?? true)
      )
  const { tools: toolParser, reasoningParser, reasoningPattern }: Family = family ?? {}
  return [
    ...(toolParser === undefined ? [] : ['--enable-auto-tool-choice', '--tool-call-parser', toolParser]),
    ...(reasoningParser === undefined || reasoningPattern?.test(template) === false
      ? []
      : ['--reasoning-parser', reasoningParser])
  ]
}
