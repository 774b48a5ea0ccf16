/**
 * Recognizes the files in which well-known programs store passwords, tokens and private keys. Every upload excludes
 * them unless the user includes them explicitly. The dashboard also runs this in the browser.
 */
import ignore, { type Ignore } from 'ignore'

/**
 * All files in these directories are credentials. Entries here and in the lists below are path suffixes, where `*`
 * matches any part of a name.
 */
const FOLDERS = `
  .env .env.* .ssh .aws .azure .gnupg .kube .oci .password-store .gsutil .aliyun .runpod .lambda_cloud
  .config/gcloud .config/doctl .config/op .config/sops .config/github-copilot .local/share/keyrings Library/Keychains`

const FILES = `
  .env .env.* .envrc .netrc _netrc .git-credentials .npmrc .pypirc .pgpass .my.cnf .mylogin.cnf .s3cfg .boto .passwd-s3fs
  .dockercfg .vault-token .databrickscfg .terraformrc .htpasswd .modal.toml .vast_api_key .comet.config .Xauthority
  .bash_history .zsh_history .python_history .psql_history .mysql_history .claude.json
  id_rsa id_dsa id_ecdsa id_ed25519 id_ecdsa_sk id_ed25519_sk ssh_host_*_key *.ppk *.p12 *.pfx *.jks *.kdbx
  credentials.json .credentials.json application_default_credentials.json client_secret*.json service[-_]account.json
  kaggle.json kubeconfig rclone.conf credentials.tfrc.json swarm-keeper.key swarm-*-recovery.key wallet.key images/file-logins.json
  .docker/config.json containers/auth.json .config/gh/hosts.yml .config/hub .config/glab-cli/config.yml .config/git/credentials
  huggingface/token huggingface/stored_tokens .huggingface/token .kaggle/access_token .config/vastai/vast_api_key
  .cargo/credentials .cargo/credentials.toml .gem/credentials .m2/settings.xml pypoetry/auth.toml uv/credentials/credentials.toml
  .streamlit/secrets.toml .dvc/config.local .codex/auth.json .gemini/oauth_creds.json .mc/config.json`

/** Templates of `.env`, which projects commit. */
const TEMPLATE = /(?:^|\/)\.env\.(?:example|sample|template)$/i

/** Files that are credentials only if they contain a secret: `ca.pem` is public, but `server.pem` may not be. */
const CANDIDATE_FILES = `
  *.pem *.key *.p8 *.asc id_* *_rsa *_ed25519 *_ecdsa *[-_]key *key*.json *cred*.json *secret*.json *service*account*.json sa.json
  *.env token.json *-${'[0-9a-f]'.repeat(12)}.json .git/config pip.conf pip.ini .condarc .yarnrc.yml`

const SECRET_TEXT =
  /-----BEGIN [A-Z0-9 ]*PRIVATE KEY(?: BLOCK)?-----|"refresh_token"\s*:|:\/\/(?:[^\s/:@"]{1,256}:[^\s/@"]{1,4096}|[\w-]{32,256}:?)@|extraheader\s*=|npmAuthToken:|(?:(?:API|ACCESS|SECRET)_?KEY|TOKEN|SECRET|PASSWORD) ?= ?["']?[\w/+]/

const REQUIREMENTS =
  '*requirements*.txt *requirements*.in requirements/*.txt requirements/*.in *constraints*.txt *reqs*.txt'

/** A password or token in a URL, other than a variable or a placeholder such as `<password>`. */
const LITERAL_LOGIN =
  /:\/\/(?:[^\s/:]{0,256}:(?![{<]|\$\{|(?:\$[A-Z_]+|x-oauth-basic|password|pass|token)@)[^\s/@]{1,4096}|[\w-]{16,256}:|[\w-]{32,256}(?::[^\s/@]{0,256})?)@/

/** Larger candidate files are not read, because keys are much smaller. */
const MAX_CANDIDATE_BYTES = 64 * 1024
/** A higher limit, because hashes make requirements files long. */
const MAX_REQUIREMENTS_BYTES = 2 << 20
const MAX_LISTED_PER_FOLDER = 3

function anyOf(list: string, suffixPattern: string): RegExp {
  const sources = (list.match(/\S+/g) ?? []).map((each) => each.replaceAll('.', '\\.').replaceAll('*', '[^/]*'))
  return new RegExp(`(?:^|/)(?:${sources.join('|')})${suffixPattern}`, 'i')
}

const IN_FOLDER = anyOf(FOLDERS, '(?=/)')
const IS_FILE = anyOf(FILES, '$')
const IS_CANDIDATE = anyOf(CANDIDATE_FILES, '$')
/** Safe to exclude, because it is useless without `.git`, which is never uploaded. */
const IS_GIT_MODULES = anyOf('.gitmodules', '$')
export const IS_REQUIREMENTS: RegExp = anyOf(REQUIREMENTS, '$')

/** Whether the path of a file alone shows that it is a credential file. */
export function isCredentialPath(path: string): boolean {
  return IN_FOLDER.test(path) || (IS_FILE.test(path) && !TEMPLATE.test(path))
}

/**
 * @param path the file's path, with as many parent directories as are known
 * @param read returns the file's text, or '' if it is larger than `maxBytes`. It is called for few files
 */
export async function isCredential(path: string, read: (maxBytes: number) => Promise<string>): Promise<boolean> {
  if (
    (IS_REQUIREMENTS.test(path) || IS_GIT_MODULES.test(path)) &&
    LITERAL_LOGIN.test(await read(MAX_REQUIREMENTS_BYTES))
  )
    return true
  return isCredentialPath(path) || (IS_CANDIDATE.test(path) && SECRET_TEXT.test(await read(MAX_CANDIDATE_BYTES)))
}

/**
 * The credential files that `!` lines in ignore files explicitly include. A broad pattern such as `!*.json` or `!data/`
 * includes none.
 */
export class IncludedCredentials {
  readonly #lines: Array<{ pattern: Ignore; name: string; isSpecific: boolean }>

  constructor(text: string) {
    const patterns = text.split('\n').flatMap((line) => (line.startsWith('!') ? [line.slice(1).trimEnd()] : []))
    this.#lines = patterns.map((pattern) => ({
      pattern: ignore().add(pattern),
      name: pattern.slice(pattern.lastIndexOf('/') + 1).replaceAll('\\', ''),
      isSpecific: [pattern.replaceAll('*', ''), pattern.replaceAll('*', 'x')].some(
        (path) => isCredentialPath(path) || IS_CANDIDATE.test(path) || IN_FOLDER.test(`${path}/`)
      )
    }))
  }

  /** @param path relative to the folder of the ignore files */
  has(path: string): boolean {
    const fileName = path.slice(path.lastIndexOf('/') + 1)
    return this.#lines.some(
      ({ pattern, name, isSpecific }) =>
        (isSpecific || name === fileName) && ignore.isPathValid(path) && pattern.ignores(path)
    )
  }
}

/** The names to report. A directory such as `.ssh/` is listed instead of its files if there are many. */
export function credentialNames(paths: readonly string[]): string[] {
  const names = paths.map((path) => {
    const folder = IN_FOLDER.exec(path)
    return folder === null ? path : path.slice(0, folder.index + folder[0].length + 1)
  })
  return [...Map.groupBy(paths, (_, at) => names[at] as string)].flatMap(([name, files]) =>
    files.length > MAX_LISTED_PER_FOLDER ? [name] : files
  )
}

/**
 * A file's content, as the scans for secrets search it. A file is uploaded whatever its encoding, and may even mix
 * UTF-8 with the UTF-16 that PowerShell's `>>` appends. Dropping NUL and invalid bytes reveals the ASCII in both.
 */
export function scannedText(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes).replaceAll(/[\0\uFFFD]/g, '')
}
