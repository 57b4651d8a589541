"""Holds the queries of `tollgate reconcile`, and the pages that the tests' provider sent, against the pinned SDKs' types.

Anthropic's SDK has no types for the two reports that the command reads. Their successors in its beta have the same
range, buckets, tokens and amount, so those types stand in, without the workspaces that they lack.

usage: reports.py REQUESTS.json
"""

import json
import sys
from pathlib import Path
from typing import Any

import pydantic
import typing_extensions as types
from anthropic.types.beta.organization import BetaAnalyticsCostReportTimeBucket, BetaAnalyticsUsageReportTimeBucket
from anthropic.types.beta.organization.analytics import CostReportListParams, UsageReportListParams
from openai.types.admin.organization import (
    UsageCompletionsParams,
    UsageCompletionsResponse,
    UsageCostsParams,
    UsageCostsResponse,
)

TYPES: dict[str, tuple[Any, Any]] = {
    "/organization/usage/completions": (UsageCompletionsParams, UsageCompletionsResponse),
    "/organization/costs": (UsageCostsParams, UsageCostsResponse),
    "/organizations/usage_report/messages": (UsageReportListParams, BetaAnalyticsUsageReportTimeBucket),
    "/organizations/cost_report": (CostReportListParams, BetaAnalyticsCostReportTimeBucket),
}


def check_query(params: Any, query: list[list[str]]) -> None:
    hints = types.get_type_hints(params, include_extras=True)
    required = {name for name, hint in hints.items() if types.get_origin(hint) is types.Required}
    assert required <= {name for name, _ in query}, f"{params.__name__} requires {required}"
    for name, value in query:
        hint = types.get_type_hints(params)[name.removesuffix("[]")]
        if "SequenceNotStr" in str(hint):  # a protocol, which pydantic cannot check
            hint = list[str]
        pydantic.TypeAdapter(hint).validate_python([value] if name.endswith("[]") else value)


def refuse_unknown_members(value: object) -> None:
    if isinstance(value, pydantic.BaseModel):
        assert not value.model_extra, f"{type(value).__name__} lacks {list(value.model_extra or {})}"
        value = [getattr(value, name) for name in type(value).model_fields]
    for item in value if isinstance(value, list) else []:
        refuse_unknown_members(item)


def as_successor(bucket: dict[str, Any]) -> dict[str, Any]:
    for result in bucket["results"]:
        del result["workspace_id"]
        if "amount" in result:
            result["list_amount"] = result["amount"]
    return bucket


requests = json.loads(Path(sys.argv[1]).read_text(encoding="utf-8"))
for request in requests:
    params, model = TYPES[request["path"]]
    query, answers = request["query"], [request["page"]]
    if request["kind"] == "anthropic":
        query = [[name, value] for name, value in query if "workspace_id" not in name + value]
        answers = [as_successor(bucket) for bucket in request["page"]["data"]]
    check_query(params, query)
    for answer in answers:
        refuse_unknown_members(model.model_validate_json(json.dumps(answer), strict=True))
print(len(requests), "requests")
