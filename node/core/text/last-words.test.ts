import test from 'ava'
import { failureExcerpt, failureReasonIn } from './last-words.ts'

/** The lines of a text, each with this before it. */
const by = (prefix: string, text: string): string[] => text.split('\n').map((line) => `${prefix}${line}`)

const TRACE = `Traceback (most recent call last):
  File "/usr/lib/python3.12/site-packages/engine/core.py", line 691, in run
    core = Core(*args)
           ^^^^^^^^^^^`
const NO_CACHE =
  'ValueError: 4.38 GiB KV cache is needed, which is larger than the available KV cache memory (1.49 GiB). Try increasing `gpu_memory_utilization`.'
const OUT_OF_MEMORY = 'torch.OutOfMemoryError: CUDA out of memory. Tried to allocate 594.00 MiB.'
const manyFrames = `Traceback (most recent call last):\n${'  File "/usr/bin/vllm", line 10, in <module>\n    main()\n'.repeat(12)}`
const API_SERVER = by(
  '(APIServer pid=1) ',
  `${manyFrames}RuntimeError: Engine core initialization failed. See root cause above. Failed core proc(s): {}`
)

test('vLLM: the error of its engine explains the end, and not the one that points to it', (t) => {
  const logger = '(EngineCore_DP0 pid=113) ERROR 08-27 22:16:31 [v1/engine/core.py:1365] '
  const log = [
    '(APIServer pid=1) INFO 08-27 22:15:01 [entrypoints/utils.py:253] non-default args: {}',
    ...by(logger, `EngineCore failed to start.\n${TRACE}\n${NO_CACHE}`),
    ...by('(EngineCore_DP0 pid=113) ', `Process EngineCore_DP0:\n${TRACE}\n${NO_CACHE}`),
    '[rank0]:[W827 22:16:32 ProcessGroupNCCL.cpp:1479] Warning: destroy_process_group() was not called before exit',
    ...API_SERVER
  ]
  t.is(failureReasonIn(log), NO_CACHE)
  const words = failureExcerpt(log)
  t.is(words.length, 20)
  t.is(words.at(-1), log.at(-1))
  t.is(failureReasonIn(words), NO_CACHE, 'who gets only these lines finds it too')
})

test('vLLM on several GPUs: the error of a worker explains the end', (t) => {
  const log = [
    ...by('(Worker_TP0 pid=211) ERROR 08-27 22:16:30 [multiproc_executor.py:772] ', `${TRACE}\n${OUT_OF_MEMORY}`),
    ...by(
      '(Worker_TP1 pid=212) ',
      `${TRACE}\nRuntimeError: [gloo/pair.cc:544] Connection closed by peer [127.0.0.1]:1`
    ),
    ...by(
      '(EngineCore pid=113) ERROR 08-27 22:16:31 [core.py:1365] ',
      `${TRACE}\nException: WorkerProc initialization failed due to an exception in a background process. See stack trace for root cause.`
    ),
    ...API_SERVER
  ]
  t.is(failureReasonIn(log), OUT_OF_MEMORY)
  // The lines of processes that end at the same time mix.
  const one = by('(Worker_TP0 pid=1) ', `${TRACE}\n${OUT_OF_MEMORY}`)
  const other = by('(Worker_TP1 pid=2) ', TRACE)
  t.is(failureReasonIn(one.flatMap((line, at) => [line, other[at] ?? '']).concat(API_SERVER)), OUT_OF_MEMORY)
})

test('SGLang: the error of its scheduler explains the end', (t) => {
  const message = 'RuntimeError: Not enough memory. Please try to increase --mem-fraction-static.'
  const log = `[2025-08-04 10:10:09] Scheduler hit an exception: ${TRACE}
${message}

[2025-08-04 10:10:09] Received sigquit from a child process. It usually means the child failed.
Killed`.split('\n')
  t.is(failureReasonIn(log), message)
})

test('llama.cpp: the first trouble explains the end, and the lines after it follow from that', (t) => {
  const log = `llama_model_loader: - type q8_0:  197 tensors
print_info: file size   = 604.15 MiB (8.50 BPW)
llama_model_load: error loading model: error loading model architecture: unknown model architecture: 'phi9'
llama_model_load_from_file_impl: failed to load model
common_init_from_params: failed to load model '/data/model/phi9.gguf'
srv    load_model: failed to load model, '/data/model/phi9.gguf'
srv    operator(): operator(): cleaning up before exit...
main: exiting due to model loading error`.split('\n')
  t.regex(failureReasonIn(log) ?? '', /unknown model architecture: 'phi9'$/)
})

test('torchrun: the error of a process explains the end, and not the report about it', (t) => {
  const report = `torch.distributed.elastic.multiprocessing.errors.ChildFailedError: 
============================================================
train.py FAILED
Root Cause (first observed failure):
  exitcode  : 1 (pid: 123)
  traceback : To enable traceback see: https://pytorch.org/docs/stable/elastic/errors.html
============================================================`
  const log = [...by('[rank1]: ', `${TRACE}\n${OUT_OF_MEMORY}`), ...`${TRACE}\n${report}`.split('\n')]
  t.is(failureReasonIn(log), OUT_OF_MEMORY)
})

test('of a chained traceback the last error counts, and a message that goes on in the next line is whole', (t) => {
  const chained = `${TRACE}
KeyError: 'qwen9'

During handling of the above exception, another exception occurred:

${TRACE}
pydantic_core._pydantic_core.ValidationError: 1 validation error for ModelConfig
  Value error, the model type \`qwen9\` is not known to this version of Transformers. [type=value_error]
    For further information visit https://errors.pydantic.dev/2.11/v/value_error`
  t.is(
    failureReasonIn(chained.split('\n')),
    'pydantic_core._pydantic_core.ValidationError: 1 validation error for ModelConfig Value error, the model type `qwen9` is not known to this version of Transformers. [type=value_error]'
  )
  const missing = "ModuleNotFoundError: No module named 'yaml'"
  t.is(failureReasonIn(`${TRACE}\n${missing}\n/usr/lib/python3.12/x.py:1: UserWarning: leaked`.split('\n')), missing)
})

test('an error that a program survived is not its end, and plain last words stay as they are', (t) => {
  const later = Array.from({ length: 40 }, (_, at) => `step ${at}`)
  const log = [...`${TRACE}\nOSError: no such shard, going on without it`.split('\n'), ...later, 'no data is left', '']
  t.is(failureReasonIn(log), 'no data is left')
  t.deepEqual(failureExcerpt(log), log.slice(-20))
  t.is(
    failureReasonIn(['Error: a', 'vllm serve: error: unrecognized arguments: --foo']),
    'vllm serve: error: unrecognized arguments: --foo'
  )
  t.is(failureReasonIn([]), undefined)
  t.is(failureReasonIn(['', ' ']), undefined)
  t.true((failureReasonIn(['x'.repeat(5000)]) ?? '').length < 500)
})
