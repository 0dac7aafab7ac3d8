/**
 * Returns OpenSSL's short reason for an error, which omits the locations in OpenSSL's source code.
 * Falls back to the error's message.
 */
export function openSslReasonOf(error: Error & { readonly reason?: string }): string {
  return error.reason ?? error.message
}
