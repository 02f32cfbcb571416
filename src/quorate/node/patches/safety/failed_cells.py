"""Lets Nova's API answer with an error if the query of a cell fails.

Nova is made for many cells, and answers with the data of the others. Here all servers are in one cell. So a failed
query would give an empty list with the status 200: a node looks drained, and a server seems to have no volumes. The
option `list_records_by_skipping_down_cells` covers only some requests for servers and migrations.
"""

from collections.abc import Iterator
from importlib import import_module
from typing import Any

from quorate.node.patches.targets import wraps


@wraps("nova.context", "scatter_gather_cells")
def _scatter_gather_cells(gather: Any, /, *arguments: Any, **options: Any) -> Any:
    results = gather(*arguments, **options)
    for each in results.values():
        require(each)
    return results


@wraps("nova.compute.multi_cell_list", "query_wrapper", only="2025.1")
@wraps("nova.compute.multi_cell_list", "CrossCellLister.query_wrapper", only="2026.1")
def _query_wrapper(query: Any, /, *arguments: Any, **options: Any) -> Iterator[Any]:
    for each in query(*arguments, **options):
        require(each._db_record)
        yield each


def require(result: Any) -> None:
    """Raises an error for a failed query. One such as "not found" is an answer."""
    errors = import_module("nova.exception")
    is_answer = isinstance(result, errors.NovaException) and result.code < 500
    if import_module("nova.context").is_cell_failure_sentinel(result) and not is_answer:
        raise errors.NovaException(f"The query of a cell has failed: {type(result).__name__}")
