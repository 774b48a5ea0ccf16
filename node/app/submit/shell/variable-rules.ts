/** Which of the shell's variables are never offered to a job, and which package a variable configures. */
import { LIBRARY_VARIABLES } from '../../../core/library-variables.ts'
import { hasToken } from '../../../core/text/token-formats.ts'

/** The first words of the variables of shells, desktops, editors, package managers, CI, clusters and drivers. */
const MACHINE_PREFIXES = `
  BASH ZSH FISH LC XDG DBUS SSH GPG SUDO TERM TMUX ITERM KITTY GNOME KDE GTK QT WAYLAND WSL SYSTEMD DEBIAN LS NIX
  HOMEBREW VSCODE PYCHARM JUPYTER JPY DIRENV MISE ASDF GIT NPM NODE NVM PNPM YARN COREPACK AVA PIP PIPX PIPENV UV
  POETRY PDM HATCH PIXI CONDA MAMBA PYENV VIRTUAL VIRTUALENV SETUPTOOLS CARGO RUST RUSTUP CI GITHUB GITLAB RUNNER
  ACTIONS BUILDKITE CIRCLE JENKINS TRAVIS SLURM SLURMD SBATCH SRUN SALLOC PBS LSB SGE LMOD MODULES KUBERNETES DOCKER
  CONTAINER AWS AZURE GOOGLE CLOUDSDK SWARM TESTNET LD DYLD SSL CUDA CUDNN NV NVIDIA NCCL GLOO ROCM HIP HSA OMP KMP
  MKL OMPI PMI PMIX UCX TORCHELASTIC HF_HUB`

const MACHINE_NAMES = String.raw`
  _.* PATH HOME USER USERNAME LOGNAME E?UID GID SHELL SHLVL (OLD)?PWD INIT_CWD WORKSPACE HOST(NAME|TYPE)? OS(TYPE)?
  NAME LANG(UAGE)? TZ TE?MP(DIR)? DISPLAY EDITOR VISUAL PAGER BROWSER MAIL LESS.* HIST(FILE|SIZE|CONTROL) PS\d COLUMNS
  LINES (NO_|FORCE_|CLI)?COLOR(TERM)? (MAN|INFO|MODULE|CD)PATH MAKE(FLAGS|LEVEL) CC CXX (C|CXX|CPP|LD)FLAGS
  PYTHON(HOME|STARTUP|UNBUFFERED|DONTWRITEBYTECODE|PYCACHEPREFIX|IOENCODING) (PYTHON|PYTORCH|PYTORCH_BUILD)_VERSION
  (LOCAL_)?(RANK|WORLD_SIZE) MASTER_(ADDR|PORT) RAY_ADDRESS TORCH_CUDA_ARCH_LIST JAX_PLATFORM(S|_NAME)
  (TRANSFORMERS|HF_DATASETS)_OFFLINE .*_(PROXY|VISIBLE_DEVICES|NUM_THREADS|CA_BUNDLE|OF_SWARM)`

const alternatives = (list: string): string => list.trim().split(/\s+/).join('|')
const MACHINE = new RegExp(`^(?:(?:${alternatives(MACHINE_PREFIXES)})(?:_.*)?|${alternatives(MACHINE_NAMES)})$`, 'i')

/** The variables of CI services whose names a user may choose too. */
const CI_NAME =
  /^(CIRCLECI|(BUILD|JOB|BRANCH|CHANGE|TAG|STAGE|EXECUTOR|AGENT|SYSTEM|PIPELINE|TF_BUILD|BITBUCKET|DRONE|CODEBUILD|TEAMCITY|APPVEYOR|SEMAPHORE)(_.*)?)$/
const CI_MARKERS = ['CI', 'JENKINS_URL', 'TF_BUILD', 'TEAMCITY_VERSION', 'CODEBUILD_BUILD_ID']

const SECRET_NAME =
  /SECRET|PASSW|PASSPHRASE|CREDENTIAL|PRIVATE|COOKIE|WEBHOOK|(?:KEYS?|TOKEN|AUTH|PASS|PWD)(?![A-Z])|(?:^|_)(?:PW|PAT|PIN|DSN|JWT|SALT|CREDS?|BEARER|SESSION|LOGIN|LICENSE|AUTHORIZATION)(?![A-Z])/i
/** A secret among options or headers, several lines, or a long random word. */
const SECRET_VALUES = [
  /\bBearer /,
  /(?:key|token|secret|password|pwd)["']?[=: ]|\n|[\da-f]{8}(?:-[\da-f]{4}){3}/i,
  /(?=[a-z]*\d)(?=\d*[a-z])[a-z\d]{16}|[a-z\d+]{28}|[a-z\d+/]{20}=+$/i
]
const ADDRESS = /:\/\/|\S@\S|\b\d+(?:\.\d+){3}\b|(?:localhost|\.[a-z]+):\d|\.(?:com|org|net|io|internal)(?:\/|$)/i

/** Packages whose variables do not begin with their name. */
const PACKAGES_BY_PREFIX = new Map([
  ['hf', ['huggingface_hub', 'transformers', 'datasets']],
  ['tf', ['tensorflow']],
  ['xla', ['jax', 'tensorflow']],
  ['pytorch', ['torch']],
  ['torchdynamo', ['torch']],
  ['cublas', ['torch']],
  ['pl', ['lightning', 'pytorch_lightning']],
  ['comet', ['comet_ml']],
  ['mplbackend', ['matplotlib']],
  ['sdl', ['pygame']],
  ['protocol', ['protobuf']]
])

/** Whether a variable's name allows offering it. */
export function isPortableName(name: string): boolean {
  return (
    /^[A-Za-z]\w*$/.test(name) && !MACHINE.test(name) && !SECRET_NAME.test(name) && !LIBRARY_VARIABLES.includes(name)
  )
}

export function isOfCiService(name: string, env: NodeJS.ProcessEnv): boolean {
  return CI_NAME.test(name) && CI_MARKERS.some((marker) => env[marker] !== undefined)
}

export function sensitiveKindOf(value: string): 'url' | 'secret' | undefined {
  if (ADDRESS.test(value)) return 'url'
  return hasToken(value) || SECRET_VALUES.some((pattern) => pattern.test(value)) ? 'secret' : undefined
}

/** @param packages lowercase names of packages and modules, with underscores */
export function belongsToPackage(name: string, packages: ReadonlySet<string>): boolean {
  if (/^PYTHON(PATH|OPTIMIZE|WARNINGS)$/.test(name)) return true
  const words = name.toLowerCase().split('_')
  const prefixes = words.map((_, count) => words.slice(0, count).join('_')).slice(1)
  return [...prefixes, ...(PACKAGES_BY_PREFIX.get(words[0] ?? '') ?? [])].some((each) => packages.has(each))
}
