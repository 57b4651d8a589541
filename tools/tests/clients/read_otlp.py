"""Reads OTLP export requests with OpenTelemetry's own message classes, and prints them as a JSON list.

usage: read_otlp.py traces|metrics FILE...
"""

import json
import sys
from pathlib import Path

from google.protobuf.json_format import MessageToDict
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

REQUESTS = {"traces": ExportTraceServiceRequest, "metrics": ExportMetricsServiceRequest}


def read(signal: str, file: str) -> dict[str, object]:
    request = REQUESTS[signal].FromString(Path(file).read_bytes())
    size = request.ByteSize()
    request.DiscardUnknownFields()
    if request.ByteSize() != size:
        sys.exit(f"{file} has fields that the protocol does not know")
    return MessageToDict(request)


if __name__ == "__main__":
    print(json.dumps([read(sys.argv[1], file) for file in sys.argv[2:]]))
