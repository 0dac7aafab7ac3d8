/** Keeps the settings of fields that a rollback has taken from the operator, and reports them. */

import { omitUndefined } from '../../../lib/base/omit-undefined.ts'
import type { Part } from '../../api/fields-in-use.ts'
import { kubectlCommand } from '../../api/kubectl.ts'
import { MEMBER_CONTAINER_NAME } from '../../api/limits.ts'
import type { ManifestPart } from '../../api/manifest.ts'
import { listAt, objectAt, textAt } from '../../api/read.ts'
import { Annotation } from '../../desired/labels.ts'
import type { ObservedFacts } from '../../desired/settings.ts'
import type { EndangeredField, ObservedState } from '../../ports/observed.ts'
import { joinWithAnd, type PlanRule, refusedStep, voterPods, voterSetOf } from '../context.ts'
import type { Step } from '../steps.ts'
import { servedImage } from './downgrade.ts'
import { isObjectHeld, isPartHeld } from './held-parts.ts'
import { restartAsked } from './restarts.ts'

/**
 * The members keep their pod templates and settings. They can still leave a broken image for
 * `image`, learn the operator's new password, and restart on request.
 */
export function keptForMembers(
  observed: ObservedState,
  image: string,
): Pick<ObservedFacts, 'keptTemplates' | 'keptSettings'> {
  if (!isPartHeld(observed, 'members')) return {}
  const present = voterSetOf(observed)?.image
  const isWorking =
    present === servedImage(observed) &&
    voterPods(observed).every(pod => pod.isReady || pod.crashedMs === undefined)
  const annotations = omitUndefined({
    [Annotation.credentials]: observed.credentialsUid,
    [Annotation.restartAsked]: restartAsked(observed),
  })
  const next = isWorking ? (present ?? image) : image
  const templates = [...observed.sets.values()].map(
    ({ name, template }) => [name, template && repaired(template, next, annotations)] as const,
  )
  return { keptTemplates: new Map(templates), keptSettings: observed.settings }
}

function repaired(template: ManifestPart, image: string, more: ManifestPart): ManifestPart {
  const containers = listAt(template, 'spec', 'containers').map(each =>
    textAt(each, 'name') === MEMBER_CONTAINER_NAME ? { ...objectAt(each), image } : each,
  )
  const annotations = { ...objectAt(template, 'metadata', 'annotations'), ...more }
  return {
    metadata: { ...objectAt(template, 'metadata'), annotations },
    spec: { ...objectAt(template, 'spec'), containers },
  }
}

/** Returns undefined for a step that would remove the last trace of such a setting. */
export function sparingFields(observed: ObservedState, step: Step | undefined): Step | undefined {
  if (step?.step === 'remove' && isObjectHeld(observed, step.object)) return undefined
  return step?.step === 'releasePods' && isPartHeld(observed, 'members') ? undefined : step
}

export const reportEndangeredFields: PlanRule = ({ observed }) => {
  const message = endangeredFieldsText(observed)
  return message === undefined ? undefined : refusedStep('FieldsUnknown', message)
}

const PART_NAMES: Readonly<Record<Part, string>> = {
  members: "the members' settings",
  archiver: 'the archiver',
  network: 'the Services and the NetworkPolicy',
}

/** Describes the fields of one object at a time, because each object needs its own decision. */
export function endangeredFieldsText({ fields, cluster }: ObservedState): string | undefined {
  const owner = fields?.endangered[0]?.owner
  if (fields === undefined || owner === undefined) return undefined
  const own = fields.endangered.filter(
    each => each.owner.kind === owner.kind && each.owner.name === owner.name,
  )
  const [unknown, hidden] = [pathsWith(own, 'unknown'), pathsWith(own, 'hidden')]
  const problems = [
    unknown && `this operator doesn't know ${unknown}`,
    hidden && `older CRDs have removed ${hidden}`,
  ].filter(Boolean)
  const parts = [...new Set(own.flatMap(each => each.parts))].map(part => PART_NAMES[part])
  const held = parts.length === 0 ? '' : ` Changes to ${parts.join(', and to ')} are on hold.`
  const again = hidden === '' ? '' : ', and then apply your manifest again'
  const drop = kubectlCommand(
    cluster.meta.namespace,
    'annotate',
    owner.kind.toLowerCase(),
    owner.name,
    '--overwrite',
    `${Annotation.dropFields}=${owner.generation}`,
  )
  return `${problems.join(', and ')}, which ${owner.kind} ${owner.name} uses.${held} Install the newer operator with its CRDs${again}. To give these settings up instead: ${drop}`
}

/** Lists the fields with this problem, without those that are inside another one. */
function pathsWith(all: readonly EndangeredField[], problem: EndangeredField['problem']): string {
  const paths = all.filter(each => each.problem === problem).map(each => each.path)
  const isInner = (path: string): boolean =>
    paths.some(outer => path.startsWith(`${outer}.`) || path.startsWith(`${outer}[`))
  return joinWithAnd(paths.filter(path => !isInner(path)).map(path => `spec.${path}`))
}
