/**
 * What to do when an AdminServer hides its details. The variable may be set already, with a wrong
 * password or with the colon that `ZK_AUTH` has after its scheme.
 */
export const SET_ADMIN_AUTH = "set ZK_ADMIN_AUTH to a valid one, as in 'digest super:password'"
