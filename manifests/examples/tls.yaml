# Certificates from cert-manager 1.15 or newer, for the ZkCluster `zk` in the namespace `default` and for one
# client (docs/kubernetes/tls.md). Members have their own CA, because every program with a certificate
# from that CA can join the ensemble.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: zk-server
spec:
  secretName: zk-server
  commonName: zk
  # Host names that clients use. `localhost` is for kubectl port-forward.
  dnsNames:
    - zk
    - zk.default.svc.cluster.local
    - "*.zk-headless.default.svc.cluster.local"
    - localhost
  issuerRef:
    name: zk-clients
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: orders-tls
spec:
  secretName: orders-tls
  commonName: orders
  privateKey: {encoding: PKCS8}   # the format that Java reads
  additionalOutputFormats: [{type: CombinedPEM}]
  issuerRef: {name: zk-clients}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: zk-clients
spec:
  ca:
    secretName: zk-clients-authority
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: zk-clients-authority
spec:
  secretName: zk-clients-authority
  commonName: zk-clients
  isCA: true
  duration: 87600h
  # A renewed CA must keep its key, or old and new certificates would not trust each other.
  privateKey: {rotationPolicy: Never}
  issuerRef:
    name: zk-self-signed
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: zk-members
spec:
  secretName: zk-members
  commonName: zk
  dnsNames:
    - "*.zk-headless.default.svc.cluster.local"
  # Members are both clients and servers of each other.
  usages:
    - server auth
    - client auth
  issuerRef:
    name: zk-members
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: zk-members
spec:
  ca:
    secretName: zk-members-authority
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: zk-members-authority
spec:
  secretName: zk-members-authority
  commonName: zk-members
  isCA: true
  duration: 87600h
  privateKey: {rotationPolicy: Never}
  issuerRef:
    name: zk-self-signed
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: zk-self-signed
spec:
  selfSigned: {}
