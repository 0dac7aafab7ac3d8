/**
 * Figures and health are open to every caller. All else is a detail: paths, session ids, user
 * names, lists of clients, the settings and the log. Details need the right to read every znode.
 */
import type { AdminView, Requester } from './view.ts'

/** What an answer may show to its caller. */
export interface Visibility {
  readonly showsDetails: () => boolean
  /** Whether the caller may list `/`. The per-namespace metrics name its children. */
  readonly showsNamespaces: () => boolean
}

export const EVERYTHING: Visibility = { showsDetails: () => true, showsNamespaces: () => true }
export const ONLY_FIGURES: Visibility = { showsDetails: () => false, showsNamespaces: () => false }

/** The rights are checked only if the answer has something to hide, and at most once. */
export function visibilityFor(view: AdminView, requester: Requester = {}): Visibility {
  let showsDetails: boolean | undefined
  return {
    showsDetails: () => (showsDetails ??= view.hasRight('readAll', requester)),
    showsNamespaces: () => view.hasRight('listRoot', requester),
  }
}

/**
 * With the value `false`, a command leaves its details out. A member sends it when it asks another
 * member on behalf of anybody, so that its own address or certificate doesn't count.
 */
export const DETAILS_PARAMETER = 'details'

/** Marks an answer from which details were left out. */
export const DETAILS_HIDDEN = { needs_login: true } as const

export const ADMINISTRATOR_REMEDY =
  "Log in as the super user, or use the administrator's secret in the member's file adminSecret (docs/reference/admin-server.md#access)"

/** The answer of a command that has nothing but details. */
export const ALL_HIDDEN: { readonly needs_login: true; readonly error: string } = {
  ...DETAILS_HIDDEN,
  error: `This command needs the right to read every znode. ${ADMINISTRATOR_REMEDY}`,
}
