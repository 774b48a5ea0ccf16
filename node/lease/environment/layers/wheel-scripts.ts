/**
 * Python scripts that request wheels from the package index. They use pip's own session, which has the owner's proxies,
 * certificates and passwords. They must contain no single quotes, because they are single-quoted for the shell.
 */

/**
 * Defines `run`, which runs tasks in parallel with pip's session. Retries are reduced: with pip's default of six tries
 * per request, an unresponsive index would outlast the build's stall timeout.
 */
const SESSION = `from concurrent.futures import ThreadPoolExecutor
from pip._internal.commands import create_command
command = create_command("download")
options, _ = command.parse_args(["--no-cache-dir", "--retries=1"])
def run(work, tasks):
    with command.main_context(), ThreadPoolExecutor(4) as pool:
        session = command.get_default_session(options)
        list(pool.map(lambda task: work(session, *task), tasks))
`

/** Prints uv's lock as JSON. Some indexes do not list file sizes, so missing ones are fetched with HEAD requests. */
export const LIST_WHEELS: string = `import json, tomllib
with open("pylock.toml", "rb") as file: lock = tomllib.load(file)
wheels = [wheel for package in lock["packages"] for wheel in package.get("wheels", [])]
unknown = [(wheel,) for wheel in wheels if "size" not in wheel and wheel.get("url", "").startswith("http")]
def measure(session, wheel):
    try:
        answer = session.head(wheel["url"], allow_redirects=True, headers={"Accept-Encoding": "identity"})
        if answer.ok: wheel["size"] = int(answer.headers["Content-Length"])
    except Exception: pass
if unknown:
    ${SESSION.trimEnd().replaceAll('\n', '\n    ')}
    run(measure, unknown)
print(json.dumps(lock, default=str))
`

/**
 * Downloads the files in $BUILD/wheels.json, a list of URL and size pairs, as 0.whl, 1.whl and so on. Interrupted
 * downloads are resumed. A download is canceled when its skip file, such as 0.skip, appears.
 */
export const DOWNLOAD_WHEELS: string = `import json, os, time
BUILD = os.environ["BUILD"]
${SESSION}
def download(session, number, url, size):
    file, skip = f"{BUILD}/{number}.whl", f"{BUILD}/{number}.skip"
    for pause in (1, 2, 4, 8, 16):
        if os.path.exists(skip): return
        try:
            have = os.path.getsize(file) if os.path.exists(file) else 0
            headers = {"Accept-Encoding": "identity", **({"Range": f"bytes={have}-"} if have else {})}
            with session.get(url, headers=headers, stream=True) as answer:
                answer.raise_for_status()
                with open(file, "ab" if answer.status_code == 206 else "wb") as target:
                    for piece in answer.raw.stream(1 << 18):
                        target.write(piece)
                        if os.path.exists(skip): return
        except Exception: pass
        if os.path.exists(file) and os.path.getsize(file) >= size: return
        time.sleep(pause)

with open(f"{BUILD}/wheels.json") as wheels:
    run(download, [(number, url, size) for number, (url, size) in enumerate(json.load(wheels))])
`
