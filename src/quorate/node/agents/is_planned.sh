#!/bin/sh
# For a resource agent's stop: succeeds if the stop is planned, and the cluster has quorum. It is planned if this node is
# in standby or shuts down, or if `crm_resource` has banned the resource from here or moved it to another node.
#
# Only then may a stop wait for clients. After a failure their requests may hang, and the next node must take over soon.

node=${OCF_RESKEY_CRM_meta_on_node:-$(uname -n)}
resource=$OCF_RESOURCE_INSTANCE
standby="@name='standby' and (@value='on' or @value='true' or @value='yes' or @value='1')"
ban="@id='cli-ban-$resource-on-$node' or @id='cli-ban-$resource-clone-on-$node'"
exec timeout 5 cibadmin --query --xpath "/cib[@have-quorum='1' or @have-quorum='true'][
    .//*[@uname='$node']//nvpair[$standby or @name='shutdown' and @value!='0']
    or configuration/constraints/rsc_location[$ban or @id='cli-prefer-$resource' and @node!='$node']
]/configuration/crm_config" >/dev/null 2>&1
