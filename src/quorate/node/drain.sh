#!/bin/sh
# Before planned work takes a resource from this node: lets the requests to a server end, while HAProxy holds new ones.
#
#     drain PORT FILE
#
# The server answers health checks with the status 404 while FILE exists, and HAProxy then adds no request. The caller
# removes the file after the stop. After a failure nothing is drained: the requests may hang, and the next node must take
# over soon.

port=$1 file=$2
node=${OCF_RESKEY_CRM_meta_on_node:-$(uname -n)}
NOTICE=3 # seconds for HAProxy's next check
LIMIT=15 # seconds for all of it; a long transfer is cut off

is_planned() {
    standby="@name='standby' and (@value='on' or @value='true' or @value='yes' or @value='1')"
    timeout 5 cibadmin --query --xpath "/cib[@have-quorum='1' or @have-quorum='true']//*[@uname='$node']
        //nvpair[$standby or @name='shutdown' and @value!='0']" >/dev/null 2>&1
}

has_clients() {
    [ "$(ss --no-header --tcp --numeric state established "sport = :$port")" ]
}

is_planned && : >"$file" || exit 0
end=$(($(date +%s) + LIMIT))
sleep $NOTICE
while has_clients && [ "$(date +%s)" -lt "$end" ]; do
    sleep 0.2
done
