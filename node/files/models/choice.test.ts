import test from 'ava'
import { chooseFiles, patternsFor, defaultGgufPatterns } from './choice.ts'
import { ModelErrorCode } from './errors.ts'

const choose = (paths: string[], patterns = ''): string[] => chooseFiles(paths, patterns, 'hf:a/b')

test('of several formats of the same weights only the best is taken, with everything that is no weight', (t) => {
  const rest = ['config.json', 'tokenizer.model', 'merges.txt', 'modeling_own.py']
  const others = ['pytorch_model.bin', 'tf_model.h5', 'onnx/model.onnx', 'original/consolidated.00.pth', 'model.gguf']
  const paper = ['README.md', '.gitattributes', 'figures/a.png']
  t.deepEqual(choose([...rest, 'model.safetensors', ...others, ...paper]), [...rest, 'model.safetensors'])
  t.deepEqual(choose([...rest, 'pytorch_model.bin', 'tf_model.h5']), [...rest, 'pytorch_model.bin'])
  t.deepEqual(choose([...rest, 'model.h5']), [...rest, 'model.h5'])
})

test('weights in the form of their authors are left out only if there are others', (t) => {
  const consolidated = ['consolidated.safetensors', 'params.json']
  t.deepEqual(choose([...consolidated, 'model-00001-of-00001.safetensors']), [
    'params.json',
    'model-00001-of-00001.safetensors'
  ])
  t.deepEqual(choose(consolidated), consolidated)
})

test('a repository with several GGUF models has to be narrowed down, and the parts of one belong together', (t) => {
  const q4 = ['m-Q4_K_M-00001-of-00002.gguf', 'm-Q4_K_M-00002-of-00002.gguf']
  t.deepEqual(choose(q4), q4)
  const error = t.throws(() => choose([...q4, 'm-Q8_0.gguf']), { code: ModelErrorCode.choice })
  t.regex(error?.message ?? '', /2 models in GGUF files: choose one, like hf:a\/b\/\*Q4_K_M\*/)
  t.deepEqual(choose([...q4, 'm-Q8_0.gguf'], '*Q4_K_M*'), q4)
})

test('of several GGUF models the usual size is known, with what it needs to see images', (t) => {
  const sizes = ['m-Q2_K.gguf', 'm-Q4_K_M-00001-of-00002.gguf', 'm-Q4_K_M-00002-of-00002.gguf', 'm-Q8_0.gguf']
  t.is(defaultGgufPatterns(sizes), 'm-Q4_K_M*')
  t.deepEqual(choose(sizes, defaultGgufPatterns(sizes)), sizes.slice(1, 3))
  t.is(defaultGgufPatterns([...sizes, 'mmproj-BF16.gguf', 'mmproj-F16.gguf']), 'm-Q4_K_M*,mmproj-F16.gguf')
  t.is(defaultGgufPatterns(['m.gguf', 'config.json']), '')
  t.is(defaultGgufPatterns(['one.gguf', 'other.gguf']), '')
})

test('patterns choose among all files, and one that matches nothing says what there is', (t) => {
  const paths = ['README.md', 'a/x.bin', 'a/y.bin', 'ab', 'b.json']
  t.deepEqual(choose(paths, 'a/,*.json'), ['a/x.bin', 'a/y.bin', 'b.json'])
  t.deepEqual(choose(paths, 'a*b*'), ['a/x.bin', 'a/y.bin', 'ab'])
  t.deepEqual(choose(paths, 'a*b'), ['ab'])
  t.deepEqual(choose(paths, 'README.md'), ['README.md'])
  t.throws(() => choose(paths, 'ab*ab'), { code: ModelErrorCode.unknown, message: /README\.md, a\/x\.bin/ })
})

test("vLLM gets models of Mistral in Mistral's own format, and other programs in the usual one", (t) => {
  const own = ['consolidated.safetensors', 'params.json', 'tekken.json', 'SYSTEM_PROMPT.txt']
  const usual = ['model-00001-of-00002.safetensors', 'model-00002-of-00002.safetensors']
  const both = ['README.md', 'config.json', 'chat_template.jinja', ...own, ...usual]
  const loaded = (command: string, paths = both): string[] =>
    choose(paths, patternsFor(command.split(' '), paths)).filter((path) => path.endsWith('.safetensors'))
  for (const command of [
    'vllm serve /data/model',
    'python -m vllm.entrypoints.openai.api_server',
    'python vllm_cpu.py'
  ])
    t.deepEqual(loaded(command), ['consolidated.safetensors'], command)
  t.deepEqual(choose(both, patternsFor(['vllm'], both)), ['config.json', 'chat_template.jinja', ...own])
  t.deepEqual(loaded('python chat.py'), usual)
  t.deepEqual(loaded('vllm serve /data/model --load-format safetensors --config-format hf'), usual)
  t.deepEqual(loaded('vllm serve /data/model --load-format mistral'), ['consolidated.safetensors'])
  t.deepEqual(loaded('vllm serve /data/model', ['config.json', ...usual]), usual)
})

test('repositories as their makers fill them lose nothing that their libraries load', (t) => {
  const left = (gone: string[], kept: string[]): boolean => t.deepEqual(choose([...gone, ...kept]), kept)
  // Llama
  left(
    ['original/consolidated.00.pth', 'original/params.json', 'USE_POLICY.md'],
    ['config.json', 'model-00001-of-00002.safetensors', 'model-00002-of-00002.safetensors', 'tokenizer.json']
  )
  // sentence-transformers, with a part that has no safetensors
  left(
    ['onnx/model.onnx', 'openvino/openvino_model.bin', 'pytorch_model.bin', 'rust_model.ot', 'tf_model.h5'],
    ['1_Pooling/config.json', '2_Dense/config.json', '2_Dense/pytorch_model.bin', 'model.safetensors', 'modules.json']
  )
  // diffusers
  left(
    ['text_encoder/pytorch_model.bin', 'unet/diffusion_pytorch_model.bin', 'vae_decoder/model.onnx'],
    [
      'model_index.json',
      'safety_checker/config.json',
      'safety_checker/pytorch_model.bin',
      'scheduler/scheduler_config.json',
      'text_encoder/config.json',
      'text_encoder/model.safetensors',
      'unet/config.json',
      'unet/diffusion_pytorch_model.safetensors'
    ]
  )
  // an adapter after its training
  left(['training_args.bin', 'checkpoint-10/optimizer.pt'], ['adapter_config.json', 'adapter_model.safetensors'])
  // only for PyTorch
  left(['flax_model.msgpack', 'tf_model.h5'], ['config.json', 'pytorch_model.bin.index.json', 'pytorch_model-1.bin'])
  // for transformers.js
  left(['README.md'], ['config.json', 'onnx/model.onnx', 'onnx/model.onnx_data', 'onnx/model_quantized.onnx'])
})
