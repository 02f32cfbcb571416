#!/bin/sh
# Before planned work stops a server, or takes its volume: lets the requests to it end.
#
#     drain ADDRESS:PORT SECONDS FILE
#
# The server answers health checks with the status 404 while FILE exists, and HAProxy then adds no request. SECONDS
# cover its next check. They end early if a restart has told HAProxy, and has written to the file (`bans.py`). The
# caller removes the file after the stop.

server=$1 notice=$2 file=$3
LIMIT=15 # seconds for all of it; a long transfer is cut off

has_clients() {
    [ "$(ss --no-header --tcp --numeric state established src "$server")" ]
}

: >"$file" || exit 0
end=$(($(date +%s) + LIMIT))
while [ "$notice" -gt 0 ]; do
    [ -s "$file" ] && notice=0 # a last second for the requests on their way
    sleep 1
    notice=$((notice - 1))
done
while has_clients && [ "$(date +%s)" -lt "$end" ]; do
    sleep 0.2
done
