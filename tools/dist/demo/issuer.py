#!/usr/bin/env python3
"""The demo's simulated OIDC issuer. It signs in anybody without a password, so it serves only this machine.

usage: issuer.py PORT

A browser signs in by the authorization code flow with PKCE. A shell posts `email` and `groups` to /sign for a token.
"""

import base64
import hashlib
import json
import secrets
import subprocess
import sys
import tempfile
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, urlencode, urlsplit

AUDIENCE = "tollgate"
TOKEN_LIFE_S = 3600
BODY_BYTES_MAX = 8192

PAGE = """<!doctype html>
<html lang="en"><title>Simulated sign-in</title><link rel="icon" href="data:,">
<meta name="viewport" content="width=device-width">
<style>main { font: 16px/1.5 system-ui; max-width: 26em; margin: 4em auto; padding: 1em }
input, select, button { font: inherit; box-sizing: border-box; width: 100%; padding: .4em; margin-bottom: 1em }</style>
<main><h1>Simulated sign-in</h1>
<p>This page stands in for your company's SSO. Any address works, without a password.
<form method="post">
<label for="email">Address</label><input id="email" name="email" type="email" value="developer@example.com" required>
<label for="groups">Group</label><select id="groups" name="groups">
<option value="web">Member of the team web<option value="mobile">Member of the team mobile
<option value="web,web-leads">Lead of the team web
<option value="search">Member of the team search, once you have created it
<option value="search,search-leads">Lead of the team search</select>
<button>Sign in</button></form></main>
"""


def base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def is_local(url: str) -> bool:
    return url.isprintable() and urlsplit(url).netloc.rstrip("0123456789") in ("127.0.0.1:", "localhost:")


class Issuer(ThreadingHTTPServer):
    def __init__(self, port: int) -> None:
        super().__init__(("127.0.0.1", port), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.grants: dict[str, dict[str, str]] = {}  # by their codes
        self.key = tempfile.TemporaryFile()  # noqa: SIM115 (it has no name, and ends with the process)
        self.key_path = f"/dev/fd/{self.key.fileno()}"
        self.openssl("genrsa", "-out", self.key_path, "2048")
        modulus = self.openssl("rsa", "-in", self.key_path, "-noout", "-modulus").decode().split("=")[1]
        self.jwk = {"kty": "RSA", "kid": secrets.token_hex(8), "n": base64url(bytes.fromhex(modulus)), "e": "AQAB"}

    def openssl(self, *words: str, data: bytes = b"") -> bytes:
        return subprocess.check_output(["openssl", *words], input=data, pass_fds=[self.key.fileno()])

    def token(self, person: dict[str, str], **more: str) -> str:
        now_s, email = int(time.time()), person["email"]
        claims = {
            "iss": self.url,
            "sub": hashlib.sha256(email.encode()).hexdigest()[:32],
            "email": email,
            "groups": person["groups"].split(","),
            "iat": now_s,
            "exp": now_s + TOKEN_LIFE_S,
            **more,
        }
        header = {"alg": "RS256", "kid": self.jwk["kid"]}
        signed = ".".join(base64url(json.dumps(part).encode()) for part in (header, claims))
        signature = self.openssl("dgst", "-sha256", "-sign", self.key_path, data=signed.encode())
        return f"{signed}.{base64url(signature)}"


class Handler(BaseHTTPRequestHandler):
    server: Issuer

    def answer(self, status: int, body: object, media_type: str = "application/json", location: str = "") -> None:
        data = (body if isinstance(body, str) else json.dumps(body)).encode()
        self.send_response(status)
        self.send_header("Content-Type", media_type)
        self.send_header("Content-Length", str(len(data)))
        if location:
            self.send_header("Location", location)
        if is_local(self.headers.get("Origin", "")):
            self.send_header("Access-Control-Allow-Origin", self.headers["Origin"])
        self.end_headers()
        self.wfile.write(data)

    def describe(self) -> None:
        paths = {"issuer": "", "jwks_uri": "/keys", "authorization_endpoint": "/authorize", "token_endpoint": "/token"}
        self.answer(200, {name: self.server.url + path for name, path in paths.items()})

    def authorize(self, fields: dict[str, str]) -> None:
        if not is_local(fields["redirect_uri"]):
            raise ValueError("redirect_uri must be on 127.0.0.1 or localhost")
        code = secrets.token_urlsafe()
        self.server.grants[code] = fields
        self.answer(303, "", location=f"{fields['redirect_uri']}?{urlencode({'code': code, 'state': fields['state']})}")

    def redeem(self, fields: dict[str, str]) -> None:
        grant = self.server.grants.pop(fields["code"], None)
        challenge = base64url(hashlib.sha256(fields["code_verifier"].encode()).digest())
        if not grant or (grant["code_challenge"], grant["redirect_uri"]) != (challenge, fields["redirect_uri"]):
            self.answer(400, {"error": "invalid_grant"})
            return
        access_token = self.server.token(grant, aud=AUDIENCE, azp=grant["client_id"])
        id_token = self.server.token(grant, aud=grant["client_id"], nonce=grant["nonce"])
        self.answer(200, {"token_type": "Bearer", "access_token": access_token, "id_token": id_token})

    def route(self) -> None:
        target, size = urlsplit(self.path), int(self.headers.get("Content-Length", 0))
        if not is_local(f"//{self.headers['Host']}"):  # a web page can point a name of its own at loopback
            raise ValueError("the host must be 127.0.0.1 or localhost")
        if not 0 <= size <= BODY_BYTES_MAX:
            raise ValueError("the body is too large")
        fields = dict(parse_qsl(f"{target.query}&{self.rfile.read(size).decode()}"))
        match self.command, target.path:
            case "GET", "/.well-known/openid-configuration":
                self.describe()
            case "GET", "/keys":
                self.answer(200, {"keys": [self.server.jwk]})
            case "GET", "/authorize":
                self.answer(200, PAGE, "text/html; charset=utf-8")
            case "POST", "/authorize":
                self.authorize(fields)
            case "POST", "/token":
                self.redeem(fields)
            case "POST", "/sign":
                self.answer(200, self.server.token(fields, aud=AUDIENCE), "application/jwt")
            case _:
                self.answer(404, {"error": "not_found"})

    def do_GET(self) -> None:
        try:
            self.route()
        except KeyError as name:
            self.answer(400, {"error": "invalid_request", "error_description": f"{name} is missing"})
        except ValueError as error:
            self.answer(400, {"error": "invalid_request", "error_description": str(error)})

    def do_POST(self) -> None:
        self.do_GET()


if __name__ == "__main__":
    issuer = Issuer(int(sys.argv[1]))
    print(f"listening on {issuer.url}", flush=True)
    issuer.serve_forever()
