"""ClickHouse's engine behind HTTP, which chdb lacks. As in the server, the statement is `query` followed by the body.

usage: clickhouse.py FOLDER PORT
"""

import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qsl, urlsplit

from chdb.session import Session

SESSION = Session(sys.argv[1])


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        settings = dict(parse_qsl(urlsplit(self.path).query))
        statement = settings.pop("query", "") + "\n" + self.rfile.read(int(self.headers["Content-Length"])).decode()
        try:
            for name, value in settings.items():
                SESSION.query(f"SET {name} = '{value}'")
            status, answer = 200, SESSION.query(statement, "JSONEachRow").bytes()
        except RuntimeError as error:
            status, answer = 400, str(error).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)


with HTTPServer(("127.0.0.1", int(sys.argv[2])), Handler) as server:
    print("listening", flush=True)
    server.serve_forever()
