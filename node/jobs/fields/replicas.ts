/** Apart from the table of fields, so that the dashboard can bundle it. */

/**
 * The maximum number of replicas. It is more than anybody can lease, yet low enough that a typo with an extra digit
 * stays affordable.
 */
export const MAX_REPLICAS = 1000
