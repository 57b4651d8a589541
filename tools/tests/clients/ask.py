"""The lines that users of Python's clients write. Prints one JSON line for each use, which clients/python.test.mjs judges.

usage: ask.py GATEWAY_URL KEY SIMULATOR_URL MODEL...
"""

import json
import sys
import traceback
from collections.abc import Callable, Iterator
from urllib.request import urlopen

from anthropic import Anthropic
from google import genai
from langchain_core.output_parsers import StrOutputParser
from langchain_core.prompts import ChatPromptTemplate
from langchain_openai import ChatOpenAI
from llama_index.core import Document, SummaryIndex
from llama_index.llms.openai import OpenAI as LlamaOpenAI
from openai import OpenAI
from pydantic import BaseModel, Field

GATEWAY, KEY, SIMULATOR, *MODELS = sys.argv[1:]
HELLO, WITH_TOOL, WITH_SCHEMA = "Say hello.", "Weather? [mock-tool]", "Where? [mock-json]"
DOCUMENT = "The toll for a bicycle is two coins."

# What should come (words, city or document), the name of the use, and what came.
Uses = Iterator[tuple[str, str, object]]

openai = OpenAI(base_url=f"{GATEWAY}/v1", api_key=KEY, max_retries=0)
anthropic = Anthropic(base_url=GATEWAY, api_key=KEY, max_retries=0)


class Weather(BaseModel):
    """The weather of a city."""

    city: str = Field(min_length=2, max_length=40)


def asking(text: str) -> list[dict[str, str]]:
    return [{"role": "user", "content": text}]


def use_openai(model: str) -> Uses:
    chats = openai.chat.completions
    yield "words", "chat", chats.create(model=model, messages=asking(HELLO)).choices[0].message.content
    chunks = chats.create(model=model, messages=asking(HELLO), stream=True)
    yield "words", "stream", "".join(chunk.choices[0].delta.content or "" for chunk in chunks)
    yield "words", "responses", openai.responses.create(model=model, input=HELLO).output_text
    answer = chats.parse(model=model, messages=asking(WITH_SCHEMA), response_format=Weather)
    yield "city", "schema", answer.choices[0].message.parsed.city


def use_anthropic(model: str) -> Uses:
    messages = anthropic.messages
    yield "words", "chat", messages.create(model=model, max_tokens=100, messages=asking(HELLO)).content[0].text
    with messages.stream(model=model, max_tokens=100, messages=asking(HELLO)) as stream:
        yield "words", "stream", "".join(stream.text_stream)
    tools = [{"name": "weather", "input_schema": Weather.model_json_schema()}]
    answer = messages.create(model=model, max_tokens=100, messages=asking(WITH_TOOL), tools=tools)
    yield "city", "tool", answer.content[-1].input["city"]


def use_langchain(model: str) -> Uses:
    llm = ChatOpenAI(model=model, base_url=f"{GATEWAY}/v1", api_key=KEY, max_retries=0)
    chain = ChatPromptTemplate([("system", "Be brief."), ("user", "Explain {topic}.")]) | llm | StrOutputParser()
    yield "words", "prompt chain", chain.invoke({"topic": "tolls"})
    yield "words", "stream", "".join(chain.stream({"topic": "tolls"}))
    yield "city", "tool", llm.bind_tools([Weather]).invoke(WITH_TOOL).tool_calls[0]["args"]["city"]
    yield "city", "schema", llm.with_structured_output(Weather).invoke(WITH_SCHEMA).city


def use_llama_index(model: str) -> Uses:
    # This class refuses any name that is not one of OpenAI's before it calls, so the real one goes in additional_kwargs.
    llm = LlamaOpenAI(
        model="gpt-4o-mini", additional_kwargs={"model": model}, api_base=f"{GATEWAY}/v1", api_key=KEY, max_retries=0
    )
    yield "words", "chat", llm.complete(HELLO).text
    yield "words", "stream", "".join(piece.delta for piece in llm.stream_complete(HELLO))
    engine = SummaryIndex.from_documents([Document(text=DOCUMENT)]).as_query_engine(llm=llm)
    yield "words", "question over documents", str(engine.query("What does a bicycle pay?"))
    with urlopen(f"{SIMULATOR}/mock/last") as sent:
        yield "document", "what the provider got", sent.read().decode()


def use_google(model: str) -> Uses:
    """This holds the simulator to Google's own client. ask_gemini.py calls the gateway with it."""
    client = genai.Client(api_key="simulated", http_options={"base_url": SIMULATOR})
    models = client.models
    yield "words", "chat", models.generate_content(model=model, contents=HELLO).text
    yield "words", "stream", "".join(each.text or "" for each in models.generate_content_stream(model=model, contents=HELLO))
    config = {"tools": [{"function_declarations": [{"name": "weather"}]}]}
    answer = models.generate_content(model=model, contents=WITH_TOOL, config=config)
    yield "city", "tool", answer.function_calls[0].args["city"]


def report(client: str, uses: Callable[[str], Uses], models: list[str]) -> None:
    for model in models:
        try:
            for expected, use, value in uses(model):
                print(json.dumps({"client": client, "model": model, "use": use, "expected": expected, "value": value}))
        except Exception:  # noqa: BLE001 - whatever a client raises is its result
            print(json.dumps({"client": client, "model": model, "error": traceback.format_exc(limit=2)}))


report("openai", use_openai, MODELS)
report("anthropic", use_anthropic, MODELS)
report("langchain-openai", use_langchain, MODELS)
report("llama-index-llms-openai", use_llama_index, MODELS)
report("google-genai", use_google, ["gemini-2.5-flash"])
