/** Converts between views and addresses such as `#/znodes/kafka/brokers`. */

export const VIEWS = ['ensemble', 'load', 'top', 'znodes', 'sessions'] as const
export type View = (typeof VIEWS)[number]

export interface Route {
  readonly view: View
  /** The path of the selected znode, or a slash and the id of the selected session. */
  readonly path: string
  /**
   * If the dashboard switched to the current member because another member stopped responding, this
   * is the id of that other member.
   */
  readonly movedFrom: number | undefined
}

const MOVED = /\?from=(\d{1,10})$/

export function parseRoute(hash: string): Route {
  const moved = MOVED.exec(hash)?.[1]
  const [, view = '', ...names] = hash.replace(MOVED, '').split('/')
  return {
    view: VIEWS.find(known => known === view) ?? 'ensemble',
    path: `/${names.map(decoded).join('/')}`,
    movedFrom: moved === undefined ? undefined : Number(moved),
  }
}

export function urlHashOf(view: View, path: string = '/', movedFrom?: number): string {
  const names = path === '/' ? '' : path.split('/').map(encodeURIComponent).join('/')
  return `#/${view}${names}${movedFrom === undefined ? '' : `?from=${movedFrom}`}`
}

/** Decodes a name, and tolerates malformed escapes because users may type the address. */
function decoded(name: string): string {
  try {
    return decodeURIComponent(name)
  } catch {
    return name
  }
}
