"""`quorate verify`: runs Tempest, OpenStack's own integration tests, against a cloud.

run             one run, from the preparation to the cleanup
tempest         finds or installs Tempest
selection       which tests run; `exclusions.txt` has those that don't, with the reasons
preparation     creates the images and flavors for the tests, and asks the cloud for its features
configuration   tempest.conf
running         distributes the tests among workers
worker          the program that runs tests, in Tempest's environment
results         the results, as text and as JUnit XML
leftovers       deletes what a run has created
"""
