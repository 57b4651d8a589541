"""Calls a cloud's models with its official SDK, at a mock on loopback and with keys that are given, so that no SDK looks for any.

usage: clouds.py URL aws|invoke KEY_ID SECRET REQUEST_JSON
       clouds.py URL vertex TEXTS_JSON
"""

import json
import sys
import types
from typing import Any

REGION = "eu-west-1"


def aws_options(key_id: str, secret: str) -> dict[str, Any]:
    import botocore.credentials

    # Anthropic's SDK uses boto3 only to hold the keys. It signs with botocore.
    def session(region_name: str, **_: Any) -> Any:
        keys = botocore.credentials.Credentials(key_id, secret)
        return types.SimpleNamespace(region_name=region_name, get_credentials=lambda: keys)

    boto3: Any = types.SimpleNamespace(Session=session)
    sys.modules["boto3"] = boto3
    return {"aws_access_key": key_id, "aws_secret_key": secret, "aws_region": REGION, "max_retries": 0}


def invoke(url: str, key_id: str, secret: str, request_json: str) -> None:
    import anthropic

    messages = anthropic.AnthropicBedrock(base_url=url, **aws_options(key_id, secret)).beta.messages
    whole = messages.create(**json.loads(request_json))
    with messages.stream(**json.loads(request_json)) as stream:
        print(json.dumps([whole.to_dict(), stream.get_final_message().to_dict()]))


def aws(url: str, key_id: str, secret: str, request_json: str) -> None:
    import anthropic
    import openai
    from openai.providers import bedrock

    given = aws_options(key_id, secret)
    for client, model in (
        (anthropic.AnthropicBedrockMantle(base_url=f"{url}/anthropic", **given), "anthropic.claude-opus-5-5"),
        (anthropic.AnthropicAWS(base_url=url, workspace_id="wrkspc_1", **given), "claude-opus-5-5"),
    ):
        client.beta.messages.create(model=model, max_tokens=100, **json.loads(request_json))
        client.beta.messages.count_tokens(model=model, **json.loads(request_json))
    provider = bedrock(region=REGION, base_url=f"{url}/openai/v1", access_key_id=key_id, secret_access_key=secret)
    openai.OpenAI(provider=provider, max_retries=0).responses.create(model="openai.gpt-5.5", input="Hi", store=False)


def vertex(url: str, texts_json: str) -> None:
    from google import genai
    from google.oauth2.credentials import Credentials

    options: Any = {"base_url": url, "api_version": "v1"}
    token = Credentials("token")
    client = genai.Client(vertexai=True, project="p", location="europe-west4", credentials=token, http_options=options)
    response = client.models.embed_content(
        model="gemini-embedding-001", contents=json.loads(texts_json), config={"output_dimensionality": 8}
    )
    print(json.dumps([embedding.values for embedding in response.embeddings or []]))


CLOUDS: dict[str, Any] = {"aws": aws, "invoke": invoke, "vertex": vertex}
CLOUDS[sys.argv[2]](sys.argv[1], *sys.argv[3:])
