#!/usr/bin/env bash
# restore.sh KEY_FILE REMOTE_FILE DIR: makes DIR the first node of a new cluster.
set -euo pipefail
usage="usage: restore.sh AGE_KEY_FILE REMOTE:BUCKET/FILE DIR"
key=${1:?$usage} file=${2:?$usage} directory=${3:?$usage}

rclone cat "$file" | age --decrypt --identity "$key" | caucus restore - --data-dir "$directory"
