#!/usr/bin/env bash
# upload.sh RECIPIENT REMOTE, as --backup-command: encrypts $BACKUP_FILE, and uploads it.
set -euo pipefail
usage="usage: upload.sh AGE_RECIPIENT REMOTE:BUCKET"
recipient=${1:?$usage} remote=${2:?$usage}

# Through a pipe, rclone would store a cut file if age failed. The next run replaces what a killed one leaves.
encrypted=${BACKUP_FILE%-*-*}-$HOSTNAME.age
trap 'rm -f "$encrypted"' EXIT
age --recipient "$recipient" --output "$encrypted" "$BACKUP_FILE"
rclone copyto "$encrypted" "$remote/${BACKUP_FILE##*/}.age"
