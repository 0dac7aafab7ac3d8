/** Explains a failure to the user, with a remedy instead of an error code. */
import { ZkError, type ZkErrorCode } from '../../client/errors.ts'
import { UnfinishedError } from '../../client/subtree/job.ts'
import { errorMessageOf } from '../../lib/base/error-message.ts'
import { capitalize } from '../../lib/verdicts/findings/finding.ts'
import { parentFolderOf } from './tree.ts'

const CONNECTION_LOST = 'The connection to the member was lost.'

/** Says which permission an operation needs, and on which znode. */
function denial({ operation, path = '/' }: ZkError): string {
  const needs: Readonly<Record<string, readonly [string, string]>> = {
    create: ['create', parentFolderOf(path)],
    delete: ['delete', parentFolderOf(path)],
    setData: ['write', path],
    setAcl: ['admin', path],
  }
  const [permission, znode] = needs[operation] ?? ['read', path]
  return `You lack the ${permission} permission on ${znode}. Log in as a user who has it.`
}

const TEXTS: Readonly<Partial<Record<ZkErrorCode, (error: ZkError) => string>>> = {
  noAuth: denial,
  noNode: ({ operation, path = '/' }) =>
    `${operation === 'create' ? parentFolderOf(path) : path} does not exist any more.`,
  nodeExists: ({ path }) => `${path} already exists. Choose another name.`,
  badVersion: ({ path }) => `Another client has just changed ${path}. Check it, and try again.`,
  invalidAcl: () =>
    'The server rejected this ACL. Check the format of each id. The auth scheme needs a login, and the sasl and x509 schemes need their authProvider on every server.',
  noChildrenForEphemerals: () => 'An ephemeral znode cannot have children. Choose another parent.',
  quotaExceeded: ({ reason }) => `${sentence(reason)} Delete some data, or raise the limit.`,
  notReadOnly: () =>
    'The member refuses writes, because it has no quorum or its disk or memory is full. The Ensemble view shows which.',
  throttledOp: () => 'The member is overloaded. Try again in a moment.',
  connectionLoss: () => CONNECTION_LOST,
  sessionMoved: () => CONNECTION_LOST,
  sessionExpired: () => CONNECTION_LOST,
  requestTimeout: () => 'The member did not answer in time.',
  sessionClosedRequireSaslAuth: ({ reason }) => `${sentence(reason)} Log in first.`,
}

export function faultText(error: unknown): string {
  if (error instanceof UnfinishedError)
    return `${causeText(error.cause)} ${sentence(error.outcome)}`
  const text = causeText(error)
  return error instanceof ZkError && error.mayHaveHappened
    ? `${text} The change may have been applied, so check that before you try again.`
    : text
}

function causeText(error: unknown): string {
  if (!(error instanceof ZkError)) return sentence(errorMessageOf(error))
  return TEXTS[error.code]?.(error) ?? sentence(error.reason)
}

function sentence(text: string): string {
  return capitalize(/[.?]$/.test(text) ? text : `${text}.`)
}
