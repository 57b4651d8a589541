"""Calls each route of Gemini's API with Google's Python SDK. Prints one line for each model that passed.

usage: ask_gemini.py GATEWAY_URL KEY CHAT_MODELS THINKING_MODELS EMBEDDING_MODELS, each a list with commas
"""

import re
import sys

from google import genai
from google.genai import errors, types
from pydantic import BaseModel

GATEWAY, KEY, *LISTS = sys.argv[1:]
CHAT_MODELS, THINKING_MODELS, EMBEDDING_MODELS = (names.split(",") for names in LISTS)
WORDS = re.compile(r"(\w{5} ){25}\w{5} ?")
PNG = b"\x89PNG\r\n\x1a\n\xfb\xff\xfe"  # its base64 differs between the two alphabets

client = genai.Client(api_key=KEY, http_options={"base_url": GATEWAY})


class Place(BaseModel):
    city: str


def weather(city: str) -> str:
    """Tells the weather."""
    return f"sunny in {city}"


def use_chat(model: str) -> None:
    assert WORDS.fullmatch(client.models.generate_content(model=model, contents="Say hello.").text or "")
    chunks = client.models.generate_content_stream(model=model, contents="Say hello.")
    assert WORDS.fullmatch("".join(chunk.text or "" for chunk in chunks))
    config = types.GenerateContentConfig(response_mime_type="application/json", response_schema=Place)
    assert client.models.generate_content(model=model, contents="Where? [mock-json]", config=config).parsed == Place(city="Bern")
    assert client.models.count_tokens(model=model, contents="Say hello.").total_tokens
    assert client.models.get(model=model).name == f"models/{model}"
    use_tools(model, types.GenerateContentConfig(), "Weather? [mock-tool]")


def use_tools(model: str, config: types.GenerateContentConfig, question: str) -> None:
    """The SDK decodes each signature, and encodes it again in its own way."""
    config.tools = [weather]
    config.automatic_function_calling = types.AutomaticFunctionCallingConfig(disable=True)
    chat = client.chats.create(model=model, config=config)
    message = [types.Part(text=question)]
    for streams in (True, False, True):
        chunks = chat.send_message_stream(message) if streams else [chat.send_message(message)]
        (call,) = (call for chunk in chunks for call in chunk.function_calls or [])
        assert (call.name, call.args) == ("weather", {"city": "Bern"}), call
        message = [types.Part.from_function_response(name="weather", response={"result": weather("Bern")})]
    assert chat.get_history(curated=True) == chat.get_history()


def use_thinking(model: str) -> None:
    thinking = types.ThinkingConfig(thinking_level=types.ThinkingLevel.LOW, include_thoughts=True)
    use_tools(model, types.GenerateContentConfig(thinking_config=thinking), "Weather? [mock-thinking-tool]")


def use_embeddings(model: str) -> None:
    contents = [types.Content(parts=[types.Part(text=text)]) for text in ("one", "two")]
    config = types.EmbedContentConfig(task_type="RETRIEVAL_DOCUMENT", output_dimensionality=256)
    embeddings = client.models.embed_content(model=model, contents=contents, config=config).embeddings or []
    assert [len(each.values or []) for each in embeddings] == [256, 256]


def use_image(model: str) -> None:
    image = types.Part.from_bytes(data=PNG, mime_type="image/png")
    assert client.models.generate_content(model=model, contents=["What is it?", image]).text


def use_broken_stream(model: str) -> None:
    try:
        list(client.models.generate_content_stream(model=model, contents="Say hello. [mock-error-event]"))
    except errors.APIError as error:
        assert error.status == "UNAVAILABLE", error
    else:
        raise AssertionError("the SDK did not raise")


assert {f"models/{model}" for model in CHAT_MODELS} <= {each.name for each in client.models.list(config={"page_size": 9})}
SEEING_MODELS = [model for model in CHAT_MODELS if re.search("gpt|claude|gemini", model)]
for use, models in [
    (use_chat, CHAT_MODELS),
    (use_thinking, THINKING_MODELS),
    (use_embeddings, EMBEDDING_MODELS),
    (use_image, SEEING_MODELS),
    (use_broken_stream, ["gemini/gemini-2.5-flash", "openai/gpt-4o"]),
]:
    for name in models:
        use(name)
        print(use.__name__, name, flush=True)
