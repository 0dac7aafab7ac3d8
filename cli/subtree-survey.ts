/** Reads the sizes of each znode of a subtree, for `zk du` and `zk doctor`. */
import { ChildNameReader } from '../client/child-list.ts'
import { readEach } from '../client/read-each.ts'
import { ignoreSkippedZnode, type SubtreeJob } from '../client/subtree/job.ts'
import { aclEntriesOf } from '../client/subtree/read.ts'
import type { AclEntry } from '../client/znodes.ts'
import type { Stat } from '../lib/wire/records/data.ts'
import { plainUtf8Bytes } from '../lib/wire/utf8.ts'

export interface SeenZnode {
  readonly path: string
  readonly stat: Stat
  /**
   * The size of the reply to a getChildren request for this znode, including the stat in that
   * reply. `jute.maxbuffer` limits this size.
   */
  readonly listBytes: number
}

export interface SurveyedZnode extends SeenZnode {
  readonly acl: readonly AclEntry[]
  readonly children: ChildNameReader | readonly string[] | undefined
}

export type AclAndStat = Pick<SurveyedZnode, 'acl' | 'stat'>

/** A subtree to measure, in an ensemble or in a snapshot. */
export interface SubtreeSurvey {
  /** Reads what `read` can then take as `known`. */
  readonly readBatch?: (paths: readonly string[]) => Promise<readonly (AclAndStat | undefined)[]>
  /** Reads one znode. Returns undefined if it is gone or can't be read. */
  readonly read: (path: string, known?: AclAndStat) => Promise<SurveyedZnode | undefined>
  readonly progress: (count: number) => void
}

/**
 * The size of the fixed parts of a getChildren reply: the header, the field with the number of
 * names, and the stat.
 */
const LIST_HEAD_BYTES: number = 16 + 4 + 68

export function utf8Length(text: string): number {
  for (let i = 0; i < text.length; i++) {
    if (text.charCodeAt(i) >= 0x80) return plainUtf8Bytes(text).length
  }
  return text.length
}

/**
 * Returns a `SubtreeSurvey` that reads from a server. A leaf costs one request, and a znode with
 * children costs more. Reading `top` rejects with ZkError if that znode can't be read.
 */
export function serverSurvey(job: SubtreeJob, top: string): SubtreeSurvey {
  const read = async (path: string, known?: AclAndStat): Promise<SurveyedZnode> => {
    const { acl, stat } = known ?? (await job.zk.getAcl(path))
    const children = stat.numChildren === 0 ? undefined : await ChildNameReader.open(job.zk, path)
    return { path, stat, acl, children, listBytes: LIST_HEAD_BYTES + (children?.listBytes ?? 0) }
  }
  return {
    readBatch: async paths => {
      const found = await readEach(job.zk, 'getAcl', paths, ({ acl, stat }) => ({
        acl: aclEntriesOf(acl),
        stat,
      }))
      return found.map(each => (typeof each === 'string' ? undefined : each))
    },
    read: (path, known) => {
      const cannotFail = known?.stat.numChildren === 0
      const reading = read(path, known)
      return cannotFail || path === top ? reading : ignoreSkippedZnode(job, path, reading)
    },
    progress: count => job.progress('reading', count, undefined),
  }
}

/** Measures a subtree of a tree in memory. */
export function treeSurvey(
  list: (
    path: string,
  ) => Pick<SurveyedZnode, 'stat' | 'acl'> & { readonly children: readonly string[] },
): SubtreeSurvey {
  const read = async (path: string): Promise<SurveyedZnode> => {
    const found = list(path)
    const namesBytes = found.children.reduce((sum, name) => sum + 4 + utf8Length(name), 0)
    return { ...found, path, listBytes: LIST_HEAD_BYTES + namesBytes }
  }
  return { read, progress: () => {} }
}
