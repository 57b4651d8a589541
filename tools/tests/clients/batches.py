"""Takes files and batches through every route with Python's SDKs. Arguments: the gateway's URL, and a key."""

import json
import sys
import time
from collections.abc import Callable

import anthropic
import openai

BASE, KEY = sys.argv[1:3]
MESSAGES = [{"role": "user", "content": "Hello"}]


def wait(has_ended: Callable[[], bool]) -> None:
    while not has_ended():
        time.sleep(0.05)


def use_openai(client: openai.OpenAI, model: str) -> list[object]:
    line = {"custom_id": "a", "method": "POST", "url": "/v1/chat/completions"}
    content = json.dumps({**line, "body": {"model": model, "messages": MESSAGES}}).encode()
    file = client.files.create(file=("input.jsonl", content), purpose="batch")
    batch = client.batches.create(input_file_id=file.id, endpoint="/v1/chat/completions", completion_window="24h")
    cancelling = client.batches.cancel(batch.id).status
    wait(lambda: client.batches.retrieve(batch.id).status == "completed")
    output = next(each.output_file_id for each in client.batches.list() if each.id == batch.id)
    return [
        cancelling,
        json.loads(client.files.content(output or "").text)["custom_id"],
        client.files.retrieve(file.id) in list(client.files.list()),
        client.files.delete(file.id).deleted,
    ]


def use_anthropic(client: anthropic.Anthropic) -> list[object]:
    file = client.files.upload(file=("note.txt", b"A note"))
    batches = client.messages.batches
    batch = batches.create(
        requests=[
            {
                "custom_id": "a",
                "params": {"model": "claude", "max_tokens": 9, "messages": [{"role": "user", "content": "Hello"}]},
            }
        ]
    )
    cancelling = batches.cancel(batch.id).processing_status
    wait(lambda: batches.retrieve(batch.id).processing_status == "ended")
    return [
        cancelling,
        [(each.custom_id, each.result.type) for each in batches.results(batch.id)],
        [each.id for each in batches.list()] == [batch.id],
        batches.delete(batch.id).type,
        client.files.retrieve_metadata(file.id) in list(client.beta.files.list()) + list(client.files.list()),
        client.files.download(file.id).text(),
        client.files.delete(file.id).type,
    ]


print(
    json.dumps(
        {
            "openai": use_openai(openai.OpenAI(base_url=f"{BASE}/v1", api_key=KEY), "gpt"),
            "azure": use_openai(openai.AzureOpenAI(azure_endpoint=BASE, api_key=KEY, api_version="2024-10-21"), "blue"),
            "anthropic": use_anthropic(anthropic.Anthropic(base_url=BASE, api_key=KEY, max_retries=30)),
        }
    )
)
