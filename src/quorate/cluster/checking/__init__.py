"""The checks that compare values with each other.

checks                   checks that compare values with each other
service_checks           the same for services
bmc_checks               the same for BMCs and outlets
facility_checks          the same for the facility
provider_network_checks  the same for provider networks
"""
