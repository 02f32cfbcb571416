"""The defaults.

defaults           fills in the defaults, and records the origin of every value
host_defaults      the same for hosts
facility_defaults  the same for the facility
bmc                the same for BMCs and outlets
provider_networks  the same for provider networks and their gateways
worked             the origin of every value, and missing values
"""
