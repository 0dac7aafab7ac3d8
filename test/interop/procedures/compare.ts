/** Where clients of zkcluster got less than clients of Apache. */
import type { View } from '../wrong-disks/ensemble-setup.ts'

/** Compares the checks of one procedure. Each text begins with the name of its check. */
export function worseThan(apache: readonly View[], ours: readonly View[]): readonly string[] {
  return apache.flatMap(theirs => {
    const own = ours.find(({ when }) => when === theirs.when)
    const texts = own === undefined ? ['only Apache gets this far'] : shortfalls(theirs, own)
    return texts.map(text => `${theirs.when}: ${text}`)
  })
}

function shortfalls(apache: View, ours: View): readonly string[] {
  const members = apache.serving.filter(id => !ours.serving.includes(id))
  const batches = apache.served.filter(name => !ours.served.includes(name))
  return [
    ...(members.length > 0 ? [`member ${members.join(', ')} serves only with Apache`] : []),
    ...(batches.length > 0 ? [`only Apache serves the writes of ${batches.join(', ')}`] : []),
    ...(apache.takesWrites && !ours.takesWrites ? ['only Apache takes writes'] : []),
    ...(apache.isOneTree && !ours.isOneTree ? ['only Apache serves one tree'] : []),
  ]
}
