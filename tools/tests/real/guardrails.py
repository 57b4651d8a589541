"""`presidio PORT` serves Presidio's analyzer. `clients URL KEY ID SECRET ARN` runs the clouds' clients against a simulator."""

import importlib
import json
import sys
import urllib.request
from http.server import BaseHTTPRequestHandler, HTTPServer

load = importlib.import_module  # only `fetch` installs these packages


def presidio(port: str) -> None:
    models = [{"lang_code": "en", "model_name": "en_core_web_sm"}]
    nlp = load("presidio_analyzer.nlp_engine").SpacyNlpEngine(models=models)
    engine = load("presidio_analyzer").AnalyzerEngine(nlp_engine=nlp)

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            asked = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            found = [each.to_dict() for each in engine.analyze(**asked)]
            self.send_response(200)
            self.end_headers()
            self.wfile.write(json.dumps(found).encode())

    server = HTTPServer(("127.0.0.1", int(port)), Handler)
    print("listening", flush=True)
    server.serve_forever()


def clients(url: str, key: str, key_id: str, secret: str, arn: str) -> None:
    session = load("botocore.session").get_session()
    session.set_credentials(key_id, secret)
    bedrock = session.create_client("bedrock-runtime", "us-east-1", endpoint_url=url)
    content = [{"text": {"text": "😀 bob@example.org"}}]
    reply = bedrock.apply_guardrail(guardrailIdentifier=arn, guardrailVersion="1", source="INPUT", content=content)
    print(reply["outputs"][0]["text"])

    safety = load("azure.ai.contentsafety")
    azure = safety.ContentSafetyClient(url, load("azure.core.credentials").AzureKeyCredential(key))
    print(azure.analyze_text({"text": "FORBIDDEN"}).categories_analysis[0].severity)

    armor = load("google.cloud.modelarmor_v1")
    asked = armor.SanitizeUserPromptRequest(user_prompt_data={"text": "bob@example.org"})
    target = f"{url}/v1/projects/p/locations/europe-west4/templates/t:sanitizeUserPrompt"
    request = urllib.request.Request(target, type(asked).to_json(asked).encode(), {"Authorization": f"Bearer {key}"})
    with urllib.request.urlopen(request) as response:
        result = armor.SanitizeUserPromptResponse.from_json(response.read()).sanitization_result
    print(result.filter_results["sdp"].sdp_filter_result.deidentify_result.data.text)


if __name__ == "__main__":
    (presidio if sys.argv[1] == "presidio" else clients)(*sys.argv[2:])
