"""Programs that systemd runs, and the plugins of Cinder and HAProxy.

firewall           loads the node's firewall
watchdog           ends suspended processes of OVN, Open vSwitch and the hypervisor
exporter           answers Prometheus with the node's metrics
purge              removes old deleted rows
find_peer          selects the broker whose cluster a new RabbitMQ broker joins
ovn_database       makes the files of OVN's databases, and lets their servers join
pool_filter        keeps volumes of other types out of further pools
admit_requests.lua shares the threads of a service among HAProxy's clients
end_requests.lua   ends the requests in HAProxy whose server is down
hold_requests.lua  lets requests wait in HAProxy while their only server moves
"""
