/** Chooses the cluster of the quickstart. It never picks kubectl's current context on its own. */
import { Failure } from '../release/programs.ts'

export interface Situation {
  readonly context: string | undefined
  readonly hasRegistry: boolean
  readonly wantsThrowAway: boolean
  readonly hasKind: boolean
  /** The names of the clusters of kind or k3d, or of the profiles of minikube, on this machine. */
  readonly clustersOf: (tool: LocalTool) => readonly string[]
}

export type LocalTool = 'kind' | 'k3d' | 'minikube'

export type Choice =
  | { readonly way: 'registry'; readonly context: string }
  | { readonly way: LocalTool; readonly context: string; readonly name: string }
  | { readonly way: 'new-kind' }
  | { readonly way: 'throw-away' }

/** How each tool names the context of a cluster. */
const PREFIXES: readonly (readonly [LocalTool, string])[] = [
  ['kind', 'kind-'],
  ['k3d', 'k3d-'],
  ['minikube', ''],
]

export function choose(situation: Situation): Choice {
  const { context, hasRegistry, wantsThrowAway, hasKind, clustersOf } = situation
  if (context === undefined) {
    if (hasRegistry) throw new Failure('--registry needs --context, the cluster to install into')
    return { way: hasKind && !wantsThrowAway ? 'new-kind' : 'throw-away' }
  }
  if (wantsThrowAway) throw new Failure('--throw-away and --context exclude each other')
  if (hasRegistry) return { way: 'registry', context }
  for (const [way, prefix] of PREFIXES) {
    const name = context.slice(prefix.length)
    if (context.startsWith(prefix) && clustersOf(way).includes(name)) return { way, context, name }
  }
  throw new Failure(
    `${context} is no cluster of kind, k3d or minikube on this machine. Name a registry that its ` +
      'nodes can pull from: --registry registry.example/team',
  )
}

/** The command that copies an archive of an image to the nodes. */
export function loadCommand(tool: LocalTool, name: string, archive: string): readonly string[] {
  return {
    kind: ['kind', 'load', 'image-archive', archive, '--name', name],
    k3d: ['k3d', 'image', 'import', archive, '--cluster', name],
    minikube: ['minikube', 'image', 'load', archive, '--profile', name],
  }[tool]
}
