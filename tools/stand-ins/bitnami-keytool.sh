#!/bin/sh
# The two calls with which the init container of Bitnami's chart turns PEM files into stores. A
# member recognises the format of a store by its content, so OpenSSL is enough.
set -eu
refuse() {
  echo "keytool: $1. This image has no Java; create the stores elsewhere (docs/reference/images.md)" >&2
  exit 1
}
action='' from='' to='' from_password='' to_password=''
while [ $# -gt 0 ]; do
  case $1 in
    -importkeystore | -import | -importcert) action=$1 ;;
    -srckeystore | -file) from=$2; shift ;;
    -destkeystore | -keystore) to=$2; shift ;;
    -srcstorepass) from_password=$2; shift ;;
    -deststorepass | -storepass) to_password=$2; shift ;;
    -srcstoretype) shift ;;
    -noprompt) ;;
    -*) refuse "$1 is not supported" ;;
    *) refuse 'expected an option' ;;
  esac
  shift
done
if [ -z "$action" ] || [ -z "$from" ] || [ -z "$to" ]; then
  refuse 'expected -importkeystore or -import, with a source and a store'
fi
# Init containers run again after a restart of their node.
if [ -s "$to" ]; then
  echo "keytool: $to exists and stays as it is" >&2
elif [ "$action" != -importkeystore ]; then
  # Like Java's keytool, this trusts only the first certificate of the file.
  openssl x509 -in "$from" -out "$to"
elif [ "$from_password" != "$to_password" ]; then
  refuse 'expected the same password for both stores'
elif [ -n "$to_password" ]; then
  # The probes of some charts open the store as PKCS12.
  cp "$from" "$to"
else
  # With usePasswordFiles the chart passes no password here, but gives one to the member.
  openssl pkcs12 -in "$from" -passin pass: -nodes -out "$to"
fi
