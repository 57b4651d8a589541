"""What users of Python's SDKs write beyond a chat. A wrong result ends the program with its traceback.

usage: more_routes.py GATEWAY_URL KEY CHAT_MODEL...
"""

import sys
import time

import cohere
from openai import AzureOpenAI, OpenAI
from openai.types.responses import CompactedResponse, Response

GATEWAY, KEY, *MODELS = sys.argv[1:]
DOCUMENTS = ["A bridge is free.", "The gate costs two coins."]

openai = OpenAI(base_url=f"{GATEWAY}/v1", api_key=KEY, max_retries=0)


def wait_for(response: Response) -> Response:
    while response.status in ("queued", "in_progress"):
        time.sleep(0.02)
        response = openai.responses.retrieve(response.id)
    return response


def use_responses(model: str) -> None:
    conversation = openai.conversations.create(items=[{"type": "message", "role": "user", "content": "Hello."}])
    done = wait_for(openai.responses.create(model=model, conversation=conversation.id, input="Go on.", background=True))
    assert done.status == "completed" and done.output_text, (model, done)
    assert len(list(openai.conversations.items.list(conversation.id, limit=2))) == 3, model
    assert openai.responses.input_tokens.count(model=model, conversation=conversation.id).input_tokens > 30, model
    compacted: CompactedResponse = openai.responses.compact(model=model, previous_response_id=done.id)
    assert compacted.output[-1].type == "compaction", (model, compacted)
    assert openai.responses.create(model=model, input=[*compacted.output, {"role": "user", "content": "More."}]).output_text


def use_conversation() -> None:
    made = openai.conversations.create()
    assert openai.conversations.update(made.id, metadata={"a": "b"}).metadata == {"a": "b"}
    item = openai.conversations.items.create(made.id, items=[{"role": "user", "content": "Hello."}]).data[0]
    assert openai.conversations.items.retrieve(item.id, conversation_id=made.id) == item
    assert openai.conversations.items.delete(item.id, conversation_id=made.id) == openai.conversations.retrieve(made.id)
    assert openai.conversations.delete(made.id).deleted
    endless = openai.responses.create(model="endless", input="Hello.", background=True)
    assert openai.responses.cancel(endless.id).status == "cancelled"


def use_media(client: OpenAI) -> None:
    edited = client.images.edit(model="test/mock", image=[("a.png", b"a"), ("b.png", b"b")], prompt="Add a gate.", n=2)
    assert len(edited.data) == 2
    assert client.audio.translations.create(model="test/mock", file=("a.mp3", b"sound")).text == "the gate is open"


def use_azure() -> None:
    azure = AzureOpenAI(azure_endpoint=GATEWAY, api_key=KEY, api_version="2024-10-21", max_retries=0)
    chat = azure.chat.completions.create(model="test/mock", messages=[{"role": "user", "content": "Hello."}])
    assert chat.model == "test/mock"
    assert azure.responses.retrieve(azure.responses.create(model="test/mock", input="Hello.").id).output_text
    use_media(azure)


def use_rerank() -> None:
    for client in (cohere.Client(KEY, base_url=GATEWAY), cohere.ClientV2(KEY, base_url=GATEWAY)):
        for model in ("ranker", "vllm", "llamacpp"):
            ranked = client.rerank(model=model, query="gate", documents=DOCUMENTS, top_n=1)
            assert [result.index for result in ranked.results] == [1], (model, ranked)


for each in MODELS:
    use_responses(each)
use_conversation()
use_media(openai)
use_azure()
use_rerank()
