# Clients and members authenticate with Kerberos (docs/servers/kerberos.md). First create the Secret:
#   kubectl create secret generic zk-keytab --from-file=keytab=zk.keytab
# The keytab has zookeeper/zk.default.svc.cluster.local for clients, and zkquorum/zk.default for members.
apiVersion: zkcluster.dev/v1alpha1
kind: ZkCluster
metadata:
  name: zk
spec:
  # docker build --target kerberos
  image: registry.example/team/zkcluster-kerberos:latest
  kerberos:
    secretName: zk-keytab
    krb5Conf: |
      [libdefaults]
        default_realm = EXAMPLE.COM
      [realms]
        EXAMPLE.COM = {
          kdc = kdc.example.com
        }
    members:
      principal: zkquorum/zk.default
  # Ids in ACLs as HBase needs them: hbase/host@EXAMPLE.COM becomes hbase.
  config:
    kerberos.removeHostFromPrincipal: "true"
    kerberos.removeRealmFromPrincipal: "true"
