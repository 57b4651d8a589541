"""Runs all of scim2-tester against a server, and prints each result as a line of JSON.

usage: check.py URL TOKEN SEED
"""

import json
import sys

from httpx2 import Client
from scim2_client.engines.httpx2 import SyncSCIMClient
from scim2_tester import check_server


def main(url: str, token: str, seed: str) -> None:
    client = SyncSCIMClient(Client(base_url=url, headers={"Authorization": f"Bearer {token}"}))
    for result in check_server(client, seed=int(seed)):
        print(json.dumps({"status": result.status.name, "title": result.title, "reason": result.reason}))


if __name__ == "__main__":
    main(*sys.argv[1:])
