"""Lets Anthropic's tool runner do a task of two turns, and prints a line of JSON for each run.

usage: run_tools.py BASE_URL KEY=MODEL...
"""

import json
import sys

import anthropic
import httpx2


@anthropic.beta_tool
def weather(city: str) -> str:
    """Tells the weather in a city."""
    return f"It is sunny in {city}. [mock]"


def run(base_url: str, key: str, model: str) -> dict[str, object]:
    requests: list[list[object]] = []

    def note(response: httpx2.Response) -> None:
        body = json.loads(response.request.content)
        requests.append([body.get("thread", {}).get("type"), len(body["messages"]), response.status_code])

    http_client = anthropic.DefaultHttpxClient(event_hooks={"response": [note]})
    client = anthropic.Anthropic(base_url=base_url, api_key=key, max_retries=0, http_client=http_client)
    messages: list[anthropic.types.beta.BetaMessageParam] = [{"role": "user", "content": "Ask for ann@example.org. [mock-tool]"}]
    try:
        last = client.beta.messages.tool_runner(model=model, max_tokens=200, tools=[weather], messages=messages, max_iterations=4).until_done()
    except anthropic.APIStatusError as error:
        return {"requests": requests, "end": error.message}
    return {"requests": requests, "end": last.stop_reason}


for argument in sys.argv[2:]:
    print(json.dumps({"run": argument, **run(sys.argv[1], *argument.split("="))}))
