/** A command whose arguments run under one of an administrator's limits. It is set in a user namespace of its own. */
export function limited(kind: 'user' | 'net', count: number): string[] {
  return after(`echo ${count} > /proc/sys/user/max_${kind}_namespaces`)
}

/** Runs a script as root of a new user namespace, and then the arguments without any right in it. */
export function after(script: string): string[] {
  return ['unshare', '-Urm', 'sh', '-ec', `${script}; exec unshare --map-user=1000 --map-group=1000 "$@"`, 'sh']
}
