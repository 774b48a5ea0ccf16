/** The only command that the host's shell runs. It finds `swarm` where a login would. */

/** Printed before the startup files of a login run. ssh asks for no more passwords by then. */
export const LOGIN_MARK = 'swarm-remote-login'

/**
 * The account's shell may be tcsh or fish, so this is one line without `'` or `!`. Startup files first run without the
 * connection as their input, because an `exec zsh` in them would wait on it for ever.
 */
const SCRIPT = [
  // 127 means that Swarm or Node.js is not on this PATH.
  'try() { "$@"; code=$?; [ $code = 127 ] || exit $code; }',
  'found=$(command -v swarm) && try swarm remote-host',
  `echo ${LOGIN_MARK}`,
  'PATH="$PATH:$HOME/.local/bin"',
  '[ -n "$found" ] || "$SHELL" -lc "type swarm && exit 42" </dev/null >/dev/null 2>&1',
  '[ $? = 42 ] && try "$SHELL" -lc "swarm remote-host"',
  // Takes a shell's variables. It gets its command as input, since tcsh refuses -l with -c.
  'with() ( file=$(mktemp) || exit 127',
  'echo "exec /bin/sh -c export\\ -p >>$file" | "$@" >/dev/null 2>&1',
  'exports=$(cat "$file"); rm -f "$file"; [ -n "$exports" ] || exit 127',
  'command eval "$exports" 2>/dev/null',
  'command -v "${found:=swarm}" >/dev/null || exit 127',
  'exec "$found" remote-host )',
  'try with "$SHELL" -l',
  'try with sh -l',
  // nvm and conda set the PATH only in interactive shells.
  'try with "$SHELL" -lic /bin/sh',
  'with "$SHELL" -ic /bin/sh'
]

export const HOST_COMMAND = `sh -c '${SCRIPT.join('; ')}'`
