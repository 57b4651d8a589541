"""Reads the Python package genai-prices that tools/tests pins. See docs/internals/data.md.

usage: price_package.py data    prints the package's prices in the form of its published data.json
       price_package.py usages  prints route/metering/money/tests/usages.txt: drawn usages with what the package charges for them
"""

import dataclasses
import importlib
import json
import random
import re
import sys
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from pathlib import Path
from typing import Any

PACKAGE = importlib.import_module("genai_prices")
TYPES = importlib.import_module("genai_prices.types")
PROVIDERS: list[Any] = importlib.import_module("genai_prices.data").providers

COUNT, SEED = 1000, 1
# The package's name of a provider, where the catalog has another.
RENAMED = {"gemini": "google", "bedrock": "aws", "moonshot": "moonshotai", "xai": "x-ai", "vertex": "google"}
# In the order of price_catalog_test.c. OpenAI has two names for priority, and the package may know one of them for a model.
WAYS: list[list[dict[str, str]]] = [
    [{}],
    [{"service_tier": "priority"}, {"service_tier": "fast"}],
    [{"service_tier": "flex"}],
    [{"processing": "batch"}],
    [{"service_tier": "ultrafast"}],
    [{"speed": "fast"}],
]
STANDARD, PRIORITY, FLEX, ULTRAFAST = 0, 1, 2, 4
# by_hand.yaml has another price for these, which are a provider and a name.
CORRECTED = re.compile(
    r"mistral mistral-large-latest|bedrock openai\.gpt-5\.[45]|vertex gemini-2\.5-(pro\*?|flash(-latest|-preview-09-2025)?)"
    r"|bedrock \*?(us-gov\.|(eu|jp)\.amazon\.nova).*|openai gpt-4o(-mini)?-search-preview.*"
)
CLOUDS = {"azure", "bedrock", "gemini", "vertex"}
ULTRAFAST_MODELS = re.compile(r"(openai|bedrock) .*(gpt-6(\.2)?-astra|gpt-6\.1-sol)")


def plain(value: Any) -> Any:
    if isinstance(value, TYPES.ModelPrice):
        return vars(value)
    if isinstance(value, Decimal):
        return float(value)
    if isinstance(value, date | time):
        return value.isoformat()
    members = {field.name.rstrip("_"): getattr(value, field.name) for field in dataclasses.fields(value)}
    return {name: member for name, member in members.items() if member is not None}


def print_data() -> None:
    units = importlib.import_module("genai_prices.data_units").unit_data
    print(json.dumps({"units": units, "providers": PROVIDERS}, default=plain))


def groups(catalog: str) -> list[list[tuple[str, list[str]]]]:
    """Rows that are charged the same way form a group, so that a rare way is drawn as often as the common one."""
    found: dict[str, list[tuple[str, list[str]]]] = {}
    for section in catalog.split('\n- name: "')[1:]:
        provider = section[: section.index('"')]
        for names, fields in re.findall(r'names: "([^"]*)".*?(price: .*)', section):
            patterns = [name for name in names.split() if name[0] != "!" and not CORRECTED.fullmatch(f"{provider} {name}")]
            if not patterns:
                continue
            found.setdefault(provider + re.sub(r"[\d.]", "", fields), []).append((provider, patterns))
    return list(found.values())


def draw_name(draw: random.Random, patterns: list[str]) -> str:
    name = re.sub(r"\*$", draw.choice(["", "-x"]), draw.choice(patterns).removeprefix("*"))
    return name.replace("[0-9]", "1").replace("[-@]", "@")


def draw_usage(draw: random.Random) -> dict[str, int]:
    def part_of(whole: int) -> int:
        return draw.choice([0, draw.randint(0, whole)])

    near_tier = draw.choice([100_000, 128_000, 200_000, 272_000]) + draw.randint(-1, 1)
    prompt, output = draw.choice([draw.randrange(3000), draw.randrange(600_000), near_tier]), draw.randrange(9000)
    audio, audio_out = part_of(prompt), part_of(output)
    image, image_out = part_of(prompt - audio), part_of(output - audio_out)
    cached_audio, cached_image, cached_text = part_of(audio), part_of(image), part_of(prompt - audio - image)
    written = part_of(prompt - audio - image - cached_text)
    return {
        "input_tokens": prompt,
        "cache_read_tokens": cached_text + cached_audio + cached_image,
        "output_tokens": output,
        "input_audio_tokens": audio,
        "cache_audio_read_tokens": cached_audio,
        "output_audio_tokens": audio_out,
        "input_image_tokens": image,
        "cache_image_read_tokens": cached_image,
        "output_image_tokens": image_out,
        "cache_write_tokens": written,
        "cache_write_1h_tokens": part_of(written),
        "output_reasoning_tokens": part_of(output - audio_out - image_out),
        "web_searches": part_of(5),
        "audio_seconds": draw.choice([0, 10 + draw.randrange(600)]),
        "input_characters": part_of(4000),
    }


def charge_usd(provider: str, name: str, usage: dict[str, int], moment: datetime, way: int) -> Any:
    return max(
        PACKAGE.calc_price(
            PACKAGE.Usage(**usage, input_audio_seconds=usage["audio_seconds"]),
            name,
            provider_id=RENAMED.get(provider, provider),
            genai_request_timestamp=moment,
            price_context=context,
        ).total_price
        for context in WAYS[way]
    )


def print_usages() -> None:
    catalog = (Path(__file__).parents[3] / "route/providers/catalog/data/prices.yaml").read_text()
    day = datetime.fromisoformat(re.findall(r'^source: ".*, (.*)"', catalog, re.MULTILINE)[0]).replace(tzinfo=UTC)
    draw, rows = random.Random(SEED), groups(catalog)
    print(f"# Generated by tools/generate/catalog/price_package.py with genai-prices {PACKAGE.__version__}. Do not edit.")
    print("# provider model unix_time way", *draw_usage(draw), "nano_usd")
    for index in range(COUNT):
        provider, patterns = draw.choice(rows[index % len(rows)])
        name, usage, way = draw_name(draw, patterns), draw_usage(draw), draw.randrange(len(WAYS))
        if provider == "azure" and "claude" not in name:
            usage["web_searches"] = 0  # The package has OpenAI's rate, and the catalog Bing's.
        moment = day + timedelta(seconds=draw.randrange(draw.choice([3, 400]) * 86400))
        usd = charge_usd(provider, name, usage, moment, way)
        # Here the catalog may have rates where the package has none.
        is_added = (way in (PRIORITY, FLEX) and provider in CLOUDS) or (way == ULTRAFAST and ULTRAFAST_MODELS.match(f"{provider} {name}"))
        if is_added and usd == charge_usd(provider, name, usage, moment, STANDARD):
            way = STANDARD
        print(provider, name, int(moment.timestamp()), way, *usage.values(), round(usd * 10**9))


if __name__ == "__main__":
    command = {"data": print_data, "usages": print_usages}.get(" ".join(sys.argv[1:]))
    if not command:
        sys.exit(__doc__)
    command()
