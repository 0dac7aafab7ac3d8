/** The interface to the storage of an archive, which is a bucket or a folder. */

export type ByteChunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>

/** What a listing says about an object. */
export interface ListedObject {
  readonly key: string
  readonly bytes: number
  /**
   * When the object was written, by the store's clock. Copying the archive with another tool may
   * reset this time.
   */
  readonly writtenMs: number
  /**
   * True if the object is in cold storage, from which it must first be retrieved. That can take
   * hours.
   */
  readonly isCold: boolean
}

/**
 * A store of objects, with keys relative to `location`. All failures are reported as ArchiveError.
 */
export interface ObjectStore {
  /** A URL such as `s3://bucket/prefix`, or a folder, without a slash at the end. */
  readonly location: string
  /**
   * Lists the objects below `prefix`, in any order. The prefix must end with a slash. If `after` is
   * given, keys that sort before it or are equal to it may be left out.
   */
  list(prefix: string, after?: string): Promise<readonly ListedObject[]>
  /** Reads an object. If it is missing or in cold storage, the error has the kind `damaged`. */
  read(key: string): AsyncIterable<Uint8Array>
  /** Writes an object atomically and durably. The caller must not modify the chunks afterwards. */
  write(key: string, chunks: ByteChunks): Promise<void>
  /** Deletes an object. It isn't an error if the object is missing. */
  remove(key: string): Promise<void>
}

/** The full name of an object, for messages. */
export function fullObjectName({ location }: ObjectStore, key: string): string {
  return `${location}/${key}`
}
