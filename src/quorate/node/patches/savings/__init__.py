"""Patches that only save time or memory. A service runs without one whose target has changed.

entry_points        lets stevedore list the installed plugins in one pass
warm_start          lets an API parse its policy and prepare its routes and tables once
shared_memory       lets the processes of an API share the memory of the loaded program
known_passwords     lets Keystone skip bcrypt for a long password that has matched before
token_checks        lets Keystone read each cached value once in a token check
policy_checks       lets oslo.policy inspect each kind of check once
server_lists        saves queries in Nova's list of servers
unused_allocations  saves nova-compute a request to Placement for each server
forked_helpers      lets the helpers of Neutron's metadata agent share its memory
style_imports       lets Horizon list its static files once
idle_threads        lets idle threads of Neutron's API wake less often
"""
