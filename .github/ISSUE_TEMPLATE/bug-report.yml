name: Bug report
description: Something doesn't work as the manual says. Report vulnerabilities as SECURITY.md describes.
labels: [bug]
body:
  - type: textarea
    id: what-happened
    attributes:
      label: What happened, and what did you expect?
      description: Include the time of the incident in UTC, and anything that changed shortly before it.
    validations:
      required: true
  - type: textarea
    id: report
    attributes:
      label: The archive of `zk report`
      description: |
        Run `zk report` on the machine of the affected member, or `zk report --cluster NAME` for Kubernetes, and drag the
        `.tar.gz` file here. If you can, run it before you restart anything. For high CPU or memory use, add `--profile 10`.

        The archive has no passwords, keys, session ids or znode data. It does have host names, IP addresses, user names and some znode
        paths, and this issue is public, so look through it first. If you can't share it, paste what you can of `summary.txt`.
  - type: textarea
    id: steps
    attributes:
      label: How can we reproduce it?
  - type: input
    id: versions
    attributes:
      label: Versions and platform
      description: The version of zkcluster, how you run it, and your client or application.
      placeholder: zkcluster 0.6.0, operator on Kubernetes 1.34, Solr 9.8
    validations:
      required: true
