import test from 'ava'
import { programAdvice } from './program-advice.ts'

test('the error that a program ended with decides, and not what it printed before', (t) => {
  const lines = ["ModuleNotFoundError: No module named 'yaml'", 'going on without it', 'ValueError: 3']
  t.regex(programAdvice(lines.slice(0, 2)) ?? '', /`yaml` is not installed on the providers: add `--with pyyaml`/)
  t.is(programAdvice(lines), undefined)
  const storage =
    'Check that all nodes in the cluster have read/write access to the configured storage path. `RunConfig(storage_path)` should be set'
  t.regex(programAdvice([...lines, storage, '']) ?? '', /`swarm\.train\.run_config`.*`--nodes 1`/)
})

test('programs that providers do not have, and questions that nobody answers, are named', (t) => {
  const cases: Array<[line: string, advice: RegExp]> = [
    ["ModuleNotFoundError: No module named 'git'", /`--with gitpython`/i],
    ["ModuleNotFoundError: No module named 'Crypto'", /`--with pycryptodome`/],
    [
      "FileNotFoundError: [Errno 2] No such file or directory: 'ffmpeg'",
      /^providers have no `ffmpeg`: add `--apt ffmpeg`$/
    ],
    ["FileNotFoundError: [Errno 2] No such file or directory: 'corpus.txt'", /it was not uploaded/],
    ['exec: python3.12: not found', /add `--python 3.12`$/],
    ['urllib.error.URLError: <urlopen error [Errno -3] Temporary failure in name resolution>', /`--egress internet`/],
    ['RuntimeError: unable to write to file </torch_18_1_0>: No space left on device (28)', /shm.*`--memory`/],
    ['MemoryError', /`--memory`/],
    ["KeyError: 'LOCAL_RANK'", /`--per-node`/],
    ['exec: FOO=1: not found', /`--env FOO=…`$/],
    ['sh: 1: exec: nvtop: not found', /^providers have no `nvtop`/],
    ['run.sh: line 3: tesseract: command not found', /^providers have no `tesseract`: add `--apt tesseract-ocr`/],
    [
      'ImportError: libGL.so.1: cannot open shared object file: No such file or directory',
      /^providers have no `libGL\.so\.1`: add `--apt libgl1`/
    ],
    ['Format: "png" not recognized. Use one of:', /install script.*`--image`/],
    ['Error: The file "/usr/lib/aspell/en-common.rws" can not be opened for reading.', /install script.*`--image`/],
    ["PermissionError: [Errno 13] Permission denied: '/tmp/cache'", /\$TMPDIR.*--isolation paths/],
    ['run.sh: 1: cannot create /tmp/list: Permission denied', /\$TMPDIR.*--isolation paths/],
    ['sh: 1: exec: pytest: not found', /: add `--with pytest`$/],
    ['make: pytest: No such file or directory', /: add `--with pytest`$/],
    ['bash: line 1: torchrun: command not found', /: add `--with torch`$/],
    ['ImportError: numpy.core.multiarray failed to import', /`--with 'numpy<2'`/],
    ['EOFError: EOF when reading a line', /as an argument or with `--env`/]
  ]
  for (const [line, advice] of cases) t.regex(programAdvice([line]) ?? '', advice, line)
  t.regex(programAdvice(['sh: 1: exec: ffmpeg: not found']) ?? '', /`--apt ffmpeg`/)
})

test('what an image lacks has to be installed in it', (t) => {
  for (const line of ["ModuleNotFoundError: No module named 'yaml'", 'sh: 1: exec: yaml: not found'])
    t.regex(programAdvice([line], true) ?? '', /^the image has no `yaml`: .*Dockerfile/)
  t.regex(programAdvice(['EOFError: EOF when reading a line'], true) ?? '', /not interactive/)
})

test('a model or dataset that the hub hides needs --data', (t) => {
  t.regex(programAdvice(['OSError: a/b is not a local folder and is not a valid model']) ?? '', /NAME=hf:a\/b`/)
  t.regex(programAdvice(["DatasetNotFoundError: Dataset 'a/b' is a gated dataset"]) ?? '', /NAME=hf:datasets\/a\/b`/)
})
