import test from 'ava'
import { cacheVariables } from './variables.ts'

test('projects have separate caches wherever these lie in the default volume', (t) => {
  const added = (env: Record<string, string>) => cacheVariables('/root/.cache', 'ab', env)
  const torch = { TORCH_EXTENSIONS_DIR: '/ray/.torch_extensions' }
  const both = { ...torch, HF_DATASETS_CACHE: '/root/.cache/huggingface/datasets/ab' }
  t.deepEqual(added({}), both)
  t.deepEqual(added({ XDG_CACHE_HOME: '/root/.cache' }), both)
  t.deepEqual(added({ HF_HOME: '/root/.cache/huggingface' }), both)
  t.deepEqual(added({ HF_HOME: '/root/.cache2' }), torch)
  t.deepEqual(added({ XDG_CACHE_HOME: '/work/cache' }), {})
  t.deepEqual(added({ HF_DATASETS_CACHE: 'a', TORCH_EXTENSIONS_DIR: 'b' }), {})
})
