/** The steps of scripted sessions as data, so that every server gets the same ones. */
import type { OperationName } from '../../../lib/wire/records/operations.ts'
import type { MultiOp } from '../../../lib/wire/records/proto.ts'
import { type Answer, type Client, type RequestFields, request } from '../harness/client.ts'

type WatchStep = 'setWatches' | 'setWatches2'
type MultiStep = 'multi' | 'multiRead'
type PlainStep = Exclude<OperationName, WatchStep | MultiStep | 'check' | 'closeSession'>

/** Some operations with the fields that are not the usual ones. */
type Fields<N extends OperationName> = {
  [K in N]: { readonly do: K; readonly xid?: number } & RequestFields<K>
}[N]

/** One operation of a multi or multiRead. */
export type PartStep =
  | Fields<PlainStep | 'check'>
  /** An operation that is not allowed in a multi, without a body. */
  | { readonly do: 'other'; readonly type: number }

/** Lists of setWatches and setWatches2. `ago`: their zxid, as a distance from the last one. */
export type WatchLists = Omit<RequestFields<'setWatches2'>, 'relativeZxid'> & {
  readonly ago: number
}

/** One request of one session. */
export type RequestStep =
  | Fields<PlainStep>
  | ({ readonly do: WatchStep } & WatchLists)
  | { readonly do: MultiStep; readonly parts: readonly PartStep[] }
  /** Any opcode with any body, in hexadecimal. */
  | { readonly do: 'raw'; readonly type: number; readonly body: string }

/** The next step, and the session that takes it. */
export type Step = {
  readonly session: number
} & (
  | RequestStep
  /** Sent together, answered in order. */
  | { readonly do: 'burst'; readonly requests: readonly RequestStep[] }
  /** A new session. */
  | { readonly do: 'connect'; readonly timeOut?: number; readonly withoutReadOnly?: boolean }
  /** The same session on another connection. */
  | { readonly do: 'reattach'; readonly wrongPassword?: boolean }
  | { readonly do: 'close' }
)

/** Sends one request. `lastZxid` is the last zxid that any session has seen. */
export async function perform(
  client: Client,
  step: RequestStep,
  lastZxid: bigint,
): Promise<Answer<unknown>> {
  switch (step.do) {
    case 'raw': {
      const reply = await client.raw.call(step.type, w => w.raw(Buffer.from(step.body, 'hex')))
      return { ...reply, value: Buffer.from(reply.body).toString('hex') }
    }
    case 'multi':
    case 'multiRead':
      return client.ask(step.do, { ops: step.parts.map(part) })
    case 'setWatches':
    case 'setWatches2':
      return client.ask(step.do, { ...step, relativeZxid: lastZxid - BigInt(step.ago) })
    default:
      return client.ask(step.do, step, step.xid)
  }
}

function part(step: PartStep): MultiOp {
  return step.do === 'other' ? { type: step.type, write: () => {} } : request(step.do, step)
}
