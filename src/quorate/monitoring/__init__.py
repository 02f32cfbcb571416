"""The health of a running cloud, for operators and their tools. Nothing here changes a host.

health      everything that `status` reports
overview    that, with recent events, drills and the effect of each node's failure
last_survey its unprotected servers and pools, stored for `check`
server      the page of `quorate serve`
prometheus  the scrape configuration, and the rules in `alerts.yaml`
grafana     a dashboard
"""
