/** Exit codes of the server process, with the numbers of Apache's `ExitCode`. */

export const EXIT_UNEXPECTED = 1
/** The configuration is invalid. */
export const EXIT_INVALID = 2
/** The data directory cannot be used, or another process uses it. */
export const EXIT_DATA_DIR = 3
/** The AdminServer cannot start. */
export const EXIT_ADMIN = 4
/** The disk failed while the member ran. */
export const EXIT_STORAGE = 10
/** The election port cannot be bound. */
export const EXIT_ELECTION_PORT = 14
/** The member has stopped so that its service manager will restart it. Apache has no such code. */
export const EXIT_RESTART = 75
