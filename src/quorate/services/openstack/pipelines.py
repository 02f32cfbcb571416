"""The file with an API's request pipeline. Debian's, in `/etc`, is for Debian's release."""

from quorate.cluster.model import Api, Cluster
from quorate.services.blocks.own_settings import Default

FILE = "api-paste.ini"


def option(service: str, project: str, cluster: Cluster) -> dict[str, str]:
    """Names the file of the service's environment, unless the site has its own."""
    release, declared = cluster.release_of(service), cluster.services.declared()[service]
    assert isinstance(declared, Api), "only APIs have a pipeline"
    is_in_etc = not release.environment or FILE in declared.contents
    return {} if is_in_etc else {"api_paste_config": Default(f"{release.etc}/{project}/{FILE}")}
