/** An admission webhook that adds an ordinary sidecar to every pod, as a service mesh does. */
import { once } from 'node:events'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { textAt } from '../../../operator/api/read.ts'
import { Authority, LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { apply, IMAGES, kubectl } from './kube.ts'

/** Its name sorts before those of our containers, and it runs until its pod is deleted. */
const SIDECAR = {
  name: 'istio-proxy',
  image: IMAGES.load,
  command: ['node', '-e', "process.on('SIGTERM', process.exit); setInterval(() => {}, 1e6)"],
}

const base64 = (text: string): string => Buffer.from(text).toString('base64')

/** Returns the function that stops it. Tests share the API server's loopback interface. */
export async function injectSidecars(namespace: string): Promise<() => Promise<void>> {
  const authority = new Authority('injector')
  const { key, certificate: cert } = authority.issue({ name: 'localhost', ...LOCALHOST })
  const patch = base64(JSON.stringify([{ op: 'add', path: '/spec/containers/-', value: SIDECAR }]))
  const server = createServer({ key, cert }, (request, reply) => {
    void json(request).then(review => {
      const uid = textAt(review, 'request', 'uid')
      const response = { uid, allowed: true, patchType: 'JSONPatch', patch }
      reply.setHeader('content-type', 'application/json')
      reply.end(
        JSON.stringify({ apiVersion: 'admission.k8s.io/v1', kind: 'AdmissionReview', response }),
      )
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
  await apply({
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'MutatingWebhookConfiguration',
    metadata: { name: namespace },
    webhooks: [
      {
        name: 'sidecar.example.com',
        admissionReviewVersions: ['v1'],
        sideEffects: 'None',
        clientConfig: { url, caBundle: base64(authority.certificate) },
        namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
        rules: [
          { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] },
        ],
      },
    ],
  })
  return async () => {
    await kubectl('delete', 'mutatingwebhookconfiguration', namespace)
    server.close().closeAllConnections()
  }
}
