/** Lists the modules that every provider has, and maps modules and commands to the packages that provide them. */
import { normalName } from '../../packages/requirements.ts'

/** The standard library of Python 3.11 to 3.14. */
const STDLIB_MODULES = `__future__ abc aifc annotationlib antigravity argparse array ast asynchat asyncio asyncore atexit audioop base64
bdb binascii bisect builtins bz2 cProfile calendar cgi cgitb chunk cmath cmd code codecs codeop collections colorsys compileall
compression concurrent configparser contextlib contextvars copy copyreg crypt csv ctypes curses dataclasses datetime dbm decimal
difflib dis distutils doctest email encodings ensurepip enum errno faulthandler fcntl filecmp fileinput fnmatch fractions ftplib
functools gc genericpath getopt getpass gettext glob graphlib grp gzip hashlib heapq hmac html http idlelib imaplib imghdr imp
importlib inspect io ipaddress itertools json keyword lib2to3 linecache locale logging lzma mailbox mailcap marshal math mimetypes
mmap modulefinder msilib msvcrt multiprocessing netrc nis nntplib nt ntpath nturl2path numbers opcode operator optparse os
ossaudiodev pathlib pdb pickle pickletools pipes pkgutil platform plistlib poplib posix posixpath pprint profile pstats pty pwd
py_compile pyclbr pydoc pydoc_data pyexpat queue quopri random re readline reprlib resource rlcompleter runpy sched secrets select
selectors shelve shlex shutil signal site smtpd smtplib sndhdr socket socketserver spwd sqlite3 sre_compile sre_constants sre_parse
ssl stat statistics string stringprep struct subprocess sunau symtable sys sysconfig syslog tabnanny tarfile telnetlib tempfile
termios textwrap this threading time timeit tkinter token tokenize tomllib trace traceback tracemalloc tty turtle turtledemo types
typing unicodedata unittest urllib uu uuid venv warnings wave weakref webbrowser winreg winsound wsgiref xdrlib xml xmlrpc zipapp
zipfile zipimport zlib zoneinfo`

/** Modules of the packages in `python-lock.txt`, and Swarm's own. */
const PREINSTALLED_MODULES = `aiohttp attr attrs certifi cffi charset_normalizer click colorful cryptography distlib filelock grpc idna
jsonschema msgpack multidict numpy opencensus opentelemetry packaging pip pkg_resources platformdirs prometheus_client pyasn1
pydantic pydantic_core ray referencing requests setuptools six smart_open swarm typing_extensions urllib3 uv virtualenv wrapt yaml
yarl`

/** All modules that providers have without installing anything. */
export const KNOWN_MODULES: ReadonlySet<string> = new Set(`${STDLIB_MODULES} ${PREINSTALLED_MODULES}`.split(/\s+/))

/** The preinstalled modules outside the standard library. A project may need different versions of them. */
export const BASE_MODULES: ReadonlySet<string> = new Set(PREINSTALLED_MODULES.split(/\s+/))

/** Modules removed from the standard library after 3.11. Backport packages provide them. */
export const REMOVED_MODULES: ReadonlySet<string> = new Set(
  `aifc asynchat asyncore audioop cgi cgitb chunk crypt distutils imghdr imp lib2to3 mailcap nis nntplib ossaudiodev pipes
smtpd sndhdr spwd sunau telnetlib uu xdrlib`.split(/\s+/)
)

/**
 * Modules that come with Python rather than from `python-lock.txt`. Their presence and version depend on the job's
 * Python.
 */
export const UNLOCKED_MODULES: ReadonlySet<string> = new Set([...REMOVED_MODULES, 'pip', 'pkg_resources', 'setuptools'])

/** Parts of Ray that need packages which providers do not have, such as pandas and pyarrow. */
export const RAY_WITH_EXTRAS: ReadonlySet<string> = new Set(['air', 'data', 'llm', 'rllib', 'serve', 'train', 'tune'])

/** Module names keyed by package name, where the two differ. */
const MODULE_BY_PACKAGE: Readonly<Record<string, string>> = Object.freeze({
  attrs: 'attr',
  'audioop-lts': 'audioop',
  beautifulsoup4: 'bs4',
  biopython: 'Bio',
  'faiss-cpu': 'faiss',
  gitpython: 'git',
  grpcio: 'grpc',
  'hydra-core': 'hydra',
  'legacy-cgi': 'cgi',
  levenshtein: 'Levenshtein',
  'open-clip-torch': 'open_clip',
  'opencv-python': 'cv2',
  'opencv-python-headless': 'cv2',
  pillow: 'PIL',
  'psycopg2-binary': 'psycopg2',
  pycryptodome: 'Crypto',
  pyjwt: 'jwt',
  pymupdf: 'fitz',
  pyopenssl: 'OpenSSL',
  pyserial: 'serial',
  'python-dateutil': 'dateutil',
  'python-docx': 'docx',
  'python-dotenv': 'dotenv',
  'python-magic': 'magic',
  'pytorch-ignite': 'ignite',
  'pytorch-lightning': 'pytorch_lightning',
  pyyaml: 'yaml',
  pyzmq: 'zmq',
  'scikit-image': 'skimage',
  'scikit-learn': 'sklearn',
  setuptools: 'pkg_resources',
  tensorboardx: 'tensorboardX',
  'umap-learn': 'umap'
})

/** The packages that provide a command or additional module, where the names differ. */
const PACKAGES_PROVIDING = new Map<string, readonly string[]>([
  ['cgitb', ['legacy-cgi']],
  ['distutils', ['setuptools']],
  ['hf', ['huggingface-hub']],
  ['huggingface-cli', ['huggingface-hub']],
  // Projects usually declare one of the packages that depend on `jupyter-core`.
  ['jupyter', ['jupyter-core', 'jupyter', 'jupyterlab', 'notebook', 'nbconvert', 'ipykernel']],
  ['torchrun', ['torch']]
])

/** Common commands that have the name of their package. */
const COMMANDS =
  `accelerate black coverage cython deepspeed dvc flake8 gradio gunicorn ipython jupyter mlflow mypy nox papermill
pytest ruff snakemake streamlit tensorboard tox trl uvicorn vllm wandb`.split(/\s+/)

/** Prefixes and suffixes that a package name often adds to its module name. */
const AFFIXES = /^python-|(-(py|python|cpu|gpu|binary|headless|cu\d+|cuda\d+x))+$/g

/**
 * Guesses from the names whether a package provides a module or command.
 * @param name the normalized package name
 * @param use the module or command
 */
export function packageProvides(name: string, use: string): boolean {
  if (MODULE_BY_PACKAGE[name] === use || PACKAGES_PROVIDING.get(use)?.includes(name) === true) return true
  // Such as `standard-imghdr`, `pyasyncore` and `crypt-r`.
  if (REMOVED_MODULES.has(use) && name.split('-').some((part) => part === use || part === `py${use}`)) return true
  const compactName = normalName(use.replace(/^ray\..*/, 'ray')).replaceAll('-', '')
  return [name, name.replaceAll(AFFIXES, '')].some((each) => each.replaceAll('-', '') === compactName)
}

/** Returns the package that provides a module. If several do, returns the last one in `MODULE_BY_PACKAGE`. */
export function packageOf(module: string): string {
  return Object.entries(MODULE_BY_PACKAGE).findLast(([, name]) => name === module)?.[0] ?? module
}

/** Returns the package that provides a command, or undefined if unknown. */
export function packageOfCommand(command: string): string | undefined {
  return COMMANDS.includes(command) ? command : PACKAGES_PROVIDING.get(command)?.[0]
}
