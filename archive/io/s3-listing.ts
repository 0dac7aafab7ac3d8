/** Fetches a whole listing from S3, or fails. A partial listing would restore an outdated state. */
import {
  type _Object,
  ListObjectsCommand,
  ListObjectsV2Command,
  type ListObjectsV2Output,
  type S3Client,
} from '@aws-sdk/client-s3'
import { wrongServiceError } from './store-network.ts'

interface Query {
  readonly Bucket: string
  readonly Prefix: string
  readonly StartAfter: string | undefined
}

export async function* listingPages(
  client: S3Client,
  query: Query,
): AsyncGenerator<readonly _Object[]> {
  const { Bucket, Prefix } = query
  let page: ListObjectsV2Output = await client.send(new ListObjectsV2Command(query))
  const seen = new Set<string | undefined>()
  for (;;) {
    const { Contents = [], IsTruncated, Name, NextContinuationToken: token } = page
    // The SDK turns any other document, such as a web page, into a listing without objects.
    if (IsTruncated === undefined && Name === undefined) {
      throw wrongServiceError('not a list of objects')
    }
    if (Contents.some(({ Key }) => Key?.startsWith(Prefix) !== true)) {
      throw wrongServiceError('a list of other objects')
    }
    yield Contents
    if (!(IsTruncated ?? Boolean(token))) return
    const Marker = Contents.at(-1)?.Key
    const place = token || Marker
    if (place === undefined || seen.has(place)) {
      throw new Error("the listing is incomplete, and the store doesn't send the rest")
    }
    seen.add(place)
    // A store that knows only the first version of this request answers without a token. That
    // version continues after a given key.
    page = token
      ? await client.send(new ListObjectsV2Command({ ...query, ContinuationToken: token }))
      : await client.send(new ListObjectsCommand({ Bucket, Prefix, Marker }))
  }
}
