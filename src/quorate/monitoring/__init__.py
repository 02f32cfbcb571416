"""The health of a running cloud, for operators and their tools. Nothing here changes a host.

overview    what `status` reports, with recent events, drills and the effect of each node's failure
server      the page of `quorate serve`
prometheus  the scrape configuration, and the rules in `alerts.yaml`
grafana     a dashboard
"""
