"""Asks with Google's SDK for a long answer, which it continues by itself. usage: long_answer.py URL KEY MODEL whole|stream"""
import sys

from google import genai

url, key, model, form = sys.argv[1:]
client = genai.Client(api_key=key, http_options={"base_url": url, "api_version": "v1beta"})
request = {"model": model, "contents": "Say hello.", "config": {"max_output_tokens": 22}}
if form == "stream":
    print("".join(chunk.text or "" for chunk in client.models.generate_content_stream(**request)), end="")
else:
    print(client.models.generate_content(**request).text, end="")
