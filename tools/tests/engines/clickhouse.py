"""ClickHouse's engine behind HTTP, which chdb lacks. As in the server, the statement is `query` followed by the body,
and the URL's other parameters are settings and bound values for that statement alone.

usage: clickhouse.py FOLDER PORT
"""

import re
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qsl, urlsplit

from chdb.session import Session

SESSION = Session(sys.argv[1])


def assign(settings: dict[str, str]) -> None:
    if settings:
        SESSION.query("SET " + ", ".join(f"{name} = {value}" for name, value in settings.items()))


def quote(text: str) -> str:
    return "'" + text.replace("\\", "\\\\").replace("'", "\\'") + "'"


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        settings = dict(parse_qsl(urlsplit(self.path).query, keep_blank_values=True))
        settings.pop("wait_end_of_query", None)  # No response here begins before its query has ended.
        statement = settings.pop("query", "") + "\n" + self.rfile.read(int(self.headers["Content-Length"])).decode()
        try:
            if any(f"param_{name}" not in settings for name in re.findall(r"\{(p\d+):String\}", statement)):
                raise RuntimeError("Code: 456. Substitution is not set")  # The session still has an earlier one.
            assign({name: quote(value) for name, value in settings.items()})
            status, answer = 200, SESSION.query(statement, "JSONEachRow").bytes()
        except RuntimeError as error:
            status, answer = 400, str(error).encode()
        assign({name: "DEFAULT" for name in settings if not name.startswith("param_")})
        self.send_response(status)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)


HTTPServer.request_queue_size = 256
with HTTPServer(("127.0.0.1", int(sys.argv[2])), Handler) as server:
    print("listening", flush=True)
    server.serve_forever()
