"""OpenAI's SDK and `websockets` against the gateway's WebSockets, for e2e/sockets/python.test.mjs.

usage: sockets.py HOST:PORT KEY
"""

import json
import sys

import openai
from websockets.exceptions import ConnectionClosed
from websockets.sync.client import ClientConnection, connect

ADDRESS, KEY = sys.argv[1:]
WARM_UP = json.dumps({"type": "response.create", "model": "m", "input": "Grüße", "generate": False}, ensure_ascii=False)
BAD_FRAMES = {
    b"\x81\x02{}": 1002,  # no mask
    b"\xc1\x80\0\0\0\0": 1002,  # a reserved bit
    b"\x09\x80\0\0\0\0": 1002,  # a split ping
    b"\x80\x80\0\0\0\0": 1002,  # a continuation of nothing
    b"\x82\x80\0\0\0\0": 1003,
    b"\x81\x82\0\0\0\0\xc0\xaf": 1007,
    b"\x81\xff\0\0\1\0\0\0\0\0\0\0\0\0": 1009,
}


def converse(client: openai.OpenAI) -> None:
    previous = None
    with client.responses.connect() as connection:
        for expected in ("Got 1", "Got 3"):
            connection.response.create(model="m", input="Hello.", store=False, previous_response_id=previous)
            response = next(event.response for event in connection if event.type == "response.completed")
            assert response.output_text == expected, response
            previous = response.id
        connection.response.create(model="m", input="Hello.", previous_response_id=7)  # type: ignore[arg-type]
        assert connection.recv().to_dict()["status"] == 400


def talk(client: openai.OpenAI, model: str) -> None:
    with client.realtime.connect(model=model) as connection:
        connection.session.update(session={"type": "realtime", "model": model})
        connection.input_audio_buffer.append(audio="A" * 100000)
        connection.response.create()
        usage = next(event.response.usage for event in connection if event.type == "response.done")
        assert usage and usage.total_tokens == 1300, usage


def open_socket() -> ClientConnection:
    return connect(f"ws://{ADDRESS}/v1/responses", additional_headers={"Authorization": f"Bearer {KEY}"}, proxy=None)


def send_frames() -> None:
    with open_socket() as socket:
        socket.send([bytes([byte]) for byte in WARM_UP.encode()], text=True)
        assert socket.ping(b"a" * 125).wait(60)
        assert [json.loads(socket.recv())["type"] for _ in range(2)] == ["response.created", "response.completed"]
    assert socket.close_code == 1000
    for frame, code in BAD_FRAMES.items():
        with open_socket() as socket:
            socket.socket.sendall(frame)
            try:
                raise AssertionError(socket.recv())
            except ConnectionClosed as closed:
                assert closed.rcvd and closed.rcvd.code == code, (frame, closed)


converse(openai.OpenAI(base_url=f"http://{ADDRESS}/v1", api_key=KEY))
talk(openai.OpenAI(base_url=f"http://{ADDRESS}/v1", api_key=KEY), "voice")
talk(
    openai.AzureOpenAI(
        azure_endpoint=f"http://{ADDRESS}", websocket_base_url=f"ws://{ADDRESS}/openai", api_key=KEY, api_version="v1"
    ),
    "azure-voice",
)
send_frames()
