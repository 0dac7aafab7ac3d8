/** The port to the place of an archive: a bucket or a folder. */

export type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>

/** What a listing says about an object. */
export interface Listed {
  readonly key: string
  readonly bytes: number
  /** By the clock of the store. A tool that copies the archive may renew it. */
  readonly writtenMs: number
  /** Its storage class may need a request, and hours, before it can be read. */
  readonly isCold: boolean
}

/** Keys are relative to `location`. Every call rejects with ArchiveError. */
export interface Store {
  /** `s3://bucket/prefix` or a folder, without a slash at the end. */
  readonly location: string
  /**
   * The objects below a prefix that ends with a slash, in any order. Keys that do not sort after
   * `after` may be left out.
   */
  list(prefix: string, after?: string): Promise<readonly Listed[]>
  /** An object that is missing, or in cold storage, is `damaged`. */
  read(key: string): AsyncIterable<Uint8Array>
  /** The object appears whole and durable, or not at all. Chunks must not change afterwards. */
  write(key: string, chunks: Chunks): Promise<void>
  /** A missing object is no error. */
  remove(key: string): Promise<void>
}

/** The full name of an object, for messages. */
export function placeOf({ location }: Store, key: string): string {
  return `${location}/${key}`
}
