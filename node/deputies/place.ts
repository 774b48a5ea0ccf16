/** The value of `--on` for the user's deputy. No ssh host begins with `@`. */
export const DEPUTY = '@deputy'
