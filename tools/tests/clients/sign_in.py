"""Gets one token with a cloud's official SDK, from the variables and files that the gateway would read.

usage: sign_in.py < JOBS    Each line of JOBS is {"env": ..., "identity": ...}. A line of output follows each: "done" or "failed".

The SDKs fall back to real metadata addresses, so this runs only where loopback is the only network.
"""

import json
import os
import socket
import sys
from typing import Any

Identity = dict[str, Any]


def aws(identity: Identity) -> None:
    import botocore.session

    session = botocore.session.Session(profile=identity.get("profile"))
    session.get_credentials().get_frozen_credentials()
    if "role_arn" in identity:
        session.create_client("sts").assume_role(
            RoleArn=identity["role_arn"], RoleSessionName=identity["session_name"], ExternalId=identity["external_id"]
        )


def azure(identity: Identity) -> None:
    from azure.identity import DefaultAzureCredential, ManagedIdentityCredential

    # Without the second option, MSAL asks Microsoft whether it knows the authority.
    credential = DefaultAzureCredential(connection_verify=identity["ca"], disable_instance_discovery=True)
    if identity.get("metadata"):  # The chain would first probe with a request of its own.
        credential = ManagedIdentityCredential()
    credential.get_token("https://cognitiveservices.azure.com/.default")


def google(identity: Identity) -> None:
    import google.auth
    import google.auth.transport.requests
    import google.oauth2.credentials

    # For a user, the SDK ignores the file's token_uri.
    google.oauth2.credentials._GOOGLE_OAUTH2_TOKEN_ENDPOINT = identity["user_token_uri"]
    os.environ["REQUESTS_CA_BUNDLE"] = identity["ca"]
    credentials, _ = google.auth.default(scopes=["https://www.googleapis.com/auth/cloud-platform"])
    credentials.refresh(google.auth.transport.requests.Request())


def main() -> None:
    if [name for _, name in socket.if_nameindex()] != ["lo"]:
        sys.exit("this needs a network namespace that has only loopback")
    for line in sys.stdin:
        job = json.loads(line)
        if os.fork() == 0:  # The SDKs keep variables and tokens for the life of a process.
            os.environ.update(job["env"])
            {"aws": aws, "azure": azure, "google": google}[job["identity"]["source"]](job["identity"])
            os._exit(0)
        print("failed" if os.wait()[1] else "done", flush=True)


main()
