#!/bin/sh
# Runs Caucus with the Node.js of this download, also through a symbolic link and without a PATH.
caucus_script=$(command -p readlink -f -- "$0") || exit
caucus_root=${caucus_script%/bin/*}
exec "$caucus_root/node/bin/node" "$caucus_root/lib/node_modules/@caucus/cli/bin/caucus.js" "$@"
