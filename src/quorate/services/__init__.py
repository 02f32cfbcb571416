"""Blueprints: how each service becomes highly available. Pure functions.

`apply` compares generated files byte for byte, including their comments. After any change it rewrites the file, and
restarts or reloads the service.

Each service has a folder with the name of its key in the cluster file. Beside these are:

registry     all services, for the other packages
declaration  what a service tells the registry
parts        the data types in which blueprints describe services
blocks       the building blocks of blueprints
openstack    the engine for all OpenStack services
front        HAProxy, and the floating address of all API services
"""

from quorate.services.registry import BLUEPRINTS, SERVICES, parts

__all__ = ["BLUEPRINTS", "SERVICES", "parts"]
