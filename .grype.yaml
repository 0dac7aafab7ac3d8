# Advisories that the scan of the images and packages accepts. Give each one a reason, and remove it
# once the base image or Node.js has the fix:
#
#   - vulnerability: CVE-YYYY-NNNN
#     reason: Only perl uses this library, and the images never run perl.
ignore: []
